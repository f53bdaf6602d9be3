/** How long a replica may answer a session. It replaces the attachment's earlier grants. */
export interface Grant {
  readonly generation: number;
  /** Orders the grants of one generation, which may arrive through different voters. */
  readonly serial: number;
  /** From the time of the report. Negative if the replica stopped answering before then. */
  readonly windowMs: number;
}

/** A session that a replica reports as alive to the leader. */
export interface Touch {
  readonly high: number;
  readonly low: number;
  /** Absent: the replica may answer for a quarter of the timeout, and cannot take that back. */
  readonly grant?: Grant;
}

/** The leader's answer to a report. The slots are 0 if the sender does not know them. */
export interface Confirmation {
  readonly number: number;
  /** The leader's decided slot when it sent this. */
  readonly decidedSlot: number;
  /** The sessions of the report that have ended did so in this slot or earlier. */
  readonly endedSlot: number;
}
