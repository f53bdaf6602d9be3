import { OP_BACKUP } from '../protocol/backup.ts';
import { Op } from '../protocol/constants.ts';
import { type Access, accessOf, type RequestName } from '../security/access.ts';
import { authenticate, whoAmI } from './auth-requests.ts';
import { serveBackup } from './backup.ts';
import { type Handler, ping, replyWith, restoreWatches, unimplemented } from './handlers.ts';
import { multiRead, readPath, readWatchable } from './reads.ts';
import { receiveSaslToken } from './sasl-exchange.ts';
import { addWatch, checkWatches, removeWatches } from './watch-requests.ts';
import { submitWrite } from './writes.ts';

/** Decides when a request runs. `README.md` compares the kinds. */
export type OperationKind = 'auth' | 'write' | 'read' | 'sync' | 'local' | 'internal';

export interface Operation {
  readonly kind: OperationKind;
  readonly access: Access;
  readonly handler: Handler;
}

/** Every request opcode. An opcode that is added to `Op` does not compile without a row here. */
const OPERATIONS: Readonly<Record<RequestName, Omit<Operation, 'access'>>> = {
  auth: { kind: 'auth', handler: authenticate },
  sasl: { kind: 'auth', handler: receiveSaslToken },
  create: { kind: 'write', handler: submitWrite },
  create2: { kind: 'write', handler: submitWrite },
  createContainer: { kind: 'write', handler: submitWrite },
  createTTL: { kind: 'write', handler: submitWrite },
  delete: { kind: 'write', handler: submitWrite },
  setData: { kind: 'write', handler: submitWrite },
  setACL: { kind: 'write', handler: submitWrite },
  multi: { kind: 'write', handler: submitWrite },
  reconfig: { kind: 'write', handler: submitWrite },
  closeSession: { kind: 'write', handler: submitWrite },
  exists: { kind: 'read', handler: replyWith(readWatchable) },
  getData: { kind: 'read', handler: replyWith(readWatchable) },
  getChildren: { kind: 'read', handler: replyWith(readWatchable) },
  getChildren2: { kind: 'read', handler: replyWith(readWatchable) },
  getACL: { kind: 'read', handler: replyWith(readPath) },
  getAllChildrenNumber: { kind: 'read', handler: replyWith(readPath) },
  getEphemerals: { kind: 'read', handler: replyWith(readPath) },
  multiRead: { kind: 'read', handler: replyWith(multiRead) },
  sync: { kind: 'sync', handler: replyWith(readPath) },
  ping: { kind: 'local', handler: ping },
  whoAmI: { kind: 'local', handler: replyWith(whoAmI) },
  addWatch: { kind: 'local', handler: replyWith(addWatch) },
  checkWatches: { kind: 'local', handler: replyWith(checkWatches) },
  removeWatches: { kind: 'local', handler: replyWith(removeWatches) },
  setWatches: { kind: 'local', handler: restoreWatches },
  setWatches2: { kind: 'local', handler: restoreWatches },
  check: { kind: 'internal', handler: unimplemented },
  deleteContainer: { kind: 'internal', handler: unimplemented },
  createSession: { kind: 'internal', handler: unimplemented },
};

const BACKUP: Operation = {
  kind: 'local',
  access: accessOf('extension', 'backup'),
  handler: serveBackup,
};
const UNKNOWN: Operation = { kind: 'local', access: 'denied', handler: unimplemented };

const OPCODE_MIN = Math.min(...Object.values(Op));
const OPCODE_MAX = Math.max(...Object.values(Op));

/** A dense array, because every request looks its opcode up. */
const BY_OPCODE: Operation[] = Array.from({ length: OPCODE_MAX - OPCODE_MIN + 1 }, () => UNKNOWN);
for (const [name, operation] of Object.entries(OPERATIONS)) {
  const access = accessOf('opcode', name);
  const handler = access === 'denied' ? unimplemented : operation.handler;
  BY_OPCODE[Op[name as RequestName] - OPCODE_MIN] = { kind: operation.kind, access, handler };
}

export function operationOf(opcode: number): Operation {
  if (opcode < OPCODE_MIN || opcode > OPCODE_MAX) return opcode === OP_BACKUP ? BACKUP : UNKNOWN;
  return BY_OPCODE[opcode - OPCODE_MIN] as Operation;
}

/** True for the operations that a read-only server rejects, as ZooKeeper's does. */
export function needsLeader({ kind }: Operation): boolean {
  return kind === 'write' || kind === 'sync' || kind === 'internal';
}
