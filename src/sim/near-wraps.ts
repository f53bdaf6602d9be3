import { utf8Encode } from '../common/base/utf8.ts';
import { EPOCHS_MAX } from '../core/state/context.ts';
import type { Model } from '../core/state/model.test-helper.ts';
import type { State } from '../core/state/state.ts';

/** Znodes whose counters are about to wrap; workloads write to each. */
export const WRAPPING: readonly string[] = ['/', '/zookeeper', '/zookeeper/quota'];

export interface StartValues {
  readonly zxid: number;
  /** The data version of the znodes in `WRAPPING`. */
  readonly version: number;
}

/** The zxid counter overflows after 40 writes, which most runs exceed. */
const ZXIDS_LEFT = 40;
const COUNTER = 2 ** 31 - 10;
const EARLY_VALUES: StartValues = { zxid: 3 * 2 ** 32 - ZXIDS_LEFT, version: COUNTER };
/** Enough for a run's elections, and for a copy that is restored from the archive. */
const EPOCHS_LEFT = 10_000;

/** For an aged run: one of the last epochs, and versions after almost `2 ** bits` writes. */
export function lateValues(bits: number): StartValues {
  return { zxid: (EPOCHS_MAX - EPOCHS_LEFT) * 2 ** 32 - ZXIDS_LEFT, version: (2 ** bits - 3) | 0 };
}

/** Sessions whose generation is about to wrap. Some clients start with one. */
export const WORN_SESSIONS: readonly bigint[] = [1n, 2n, 3n].map((low) => (1n << 56n) | low);
const GENERATION = 2 ** 31 - 2;
const TIMEOUT_MS = 4_000;
/** SHA-256 of sixteen zeros, which is the password that a client sends by default. */
const PASSWORD_HASH = new Uint8Array([
  55, 71, 8, 255, 247, 113, 157, 213, 151, 158, 200, 117, 213, 108, 210, 40, 111, 109, 60, 247, 236,
  49, 122, 59, 37, 99, 42, 171, 40, 236, 55, 187,
]);

/** Sets the counters of an empty state close to their limits. */
export function moveNearWraps(state: State, { zxid, version }: StartValues = EARLY_VALUES): void {
  const { tree } = state;
  for (const path of WRAPPING) {
    const bytes = utf8Encode(path);
    const row = state.find(bytes, 0, bytes.length);
    tree.setVersion(row, version);
    tree.setCversion(row, COUNTER);
  }
  tree.settle();
  for (const id of WORN_SESSIONS) {
    const [high, low] = halvesOf(id);
    const session = state.sessions.open(high, low, TIMEOUT_MS, PASSWORD_HASH, tree.newList());
    Object.assign(session, { generation: GENERATION });
  }
  state.zxid = zxid;
}

/** The same for the model that the servers are compared with. */
export function moveModelNearWraps(
  model: Model,
  { zxid, version }: StartValues = EARLY_VALUES,
): void {
  for (const path of WRAPPING) {
    Object.assign(model.node(path), { version, cversion: COUNTER });
  }
  for (const id of WORN_SESSIONS) {
    const session = { timeoutMs: TIMEOUT_MS, hash: String(PASSWORD_HASH), sequence: 0, age: 0 };
    model.sessions.set(halvesOf(id).join(':'), { ...session, generation: GENERATION });
  }
  model.zxid = zxid;
}

function halvesOf(id: bigint): [high: number, low: number] {
  return [Number(BigInt.asIntN(32, id >> 32n)), Number(BigInt.asIntN(32, id))];
}
