import type { Ballot } from './ballot.ts';
import { type Entry, EntryKind, type Unchained } from './entry.ts';
import type { Packet } from './links.test-helper.ts';
import type { PaxosNode } from './member.test-helper.ts';
import type { Message } from './messages.ts';

const NAMES = 'ABCDE';

const nameOf = (id: number): string => NAMES[id - 1] ?? String(id);

/** Replaces the server names in a script command with their ids: `A->B` becomes `1->2`. */
export function withIds(command: string): string {
  return command.replace(/\b[A-E]\b/g, (name) => String(NAMES.indexOf(name) + 1));
}

/**
 * The short trace notation of docs/internals/paxos.md. Servers have letters, entries show their
 * values, and messages show only the fields of the textbook algorithm.
 */
export class ExampleTrace {
  /** The last decided slot that was printed, by server. */
  private readonly printed = new Map<number, number>();

  message({ from, to, message }: Packet): string {
    const head = `${nameOf(from)} -> ${nameOf(to)} ${message.type} ${ballotText(message.ballot)}`;
    return [head, ...fieldsOf(message)].join(' ');
  }

  /** One line for each entry that the server has applied since the last call. */
  learned({ id, applied, storage }: PaxosNode): string[] {
    const printed = this.printed.get(id) ?? 0;
    if (applied <= printed) return [];
    this.printed.set(id, applied);
    const line = (entry: Entry) => `${nameOf(id)} learns ${valueText(entry)} at slot ${entry.slot}`;
    return storage.behind(printed, applied - printed).map(line);
  }
}

function fieldsOf(message: Message): string[] {
  switch (message.type) {
    case 'preVoteReply':
      return [`granted=${message.granted}`];
    case 'prepare':
      return [`decided=${message.decided}`];
    case 'promise':
      return [`accepted=${ballotText(message.accepted)}`, entriesText(message.entries)];
    case 'accept':
    case 'acceptSync':
      return [entriesText(message.entries), `decided=${message.decided}`];
    case 'accepted':
      return [`slot=${message.slot}`];
    default:
      return [];
  }
}

function ballotText({ round, replica }: Ballot): string {
  return round === 0 ? 'none' : `${round}.${nameOf(replica)}`;
}

function entriesText(entries: readonly Unchained[]): string {
  return `[${entries.map((entry) => `${entry.slot}=${valueText(entry)}`).join(' ')}]`;
}

function valueText({ kind, body }: Unchained): string {
  return kind === EntryKind.opening ? 'opening' : String(body[0]);
}
