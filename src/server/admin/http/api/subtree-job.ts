import { setMaxListeners } from 'node:events';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { bytesText } from '../../../../common/base/format.ts';
import type { Reader } from '../../../../common/base/reader.ts';
import { utf8Encode } from '../../../../common/base/utf8.ts';
import { Writer } from '../../../../common/base/writer.ts';
import {
  AdjustFlag,
  encodeAdjust,
  encodeSubscribe,
  NO_CHECK,
  OP_ADJUST_SUBSCRIPTION,
  OP_SUBSCRIBE,
  Scope,
} from '../../../../common/protocol/changes.ts';
import { Err, Op } from '../../../../common/protocol/constants.ts';
import { GuardAction } from '../../../../common/protocol/exact.ts';
import type { Body } from '../../../../common/protocol/frames.ts';
import type { RecordOf } from '../../../../common/protocol/records.ts';
import { SubtreeError } from '../../../../common/subtree/errors.ts';
import { isWriting, type PhaseProgress } from '../../../../common/subtree/phase-runner.ts';
import { type ProtocolSession, protocolTree } from '../../../../common/subtree/protocol-tree.ts';
import type { ReadOptions } from '../../../../common/subtree/read.ts';
import type { LiveZnode, TreeClient } from '../../../../common/subtree/tree.ts';
import type { WriteOptions } from '../../../../common/subtree/write.ts';
import { hasFeature } from '../../../port/keeper/features.ts';
import type { JobEvent } from '../api-types.ts';
import type { AdminPort, HttpCall } from '../call.ts';
import { asHttpError, HttpError } from '../errors.ts';
import type { InProcessSession } from '../session.ts';
import { JSON_LINES_TYPE } from '../socket.ts';
import type { ExpectedZnode } from './expected-znode.ts';

/** A job holds its subtree in the server's heap, and sorts it on the event loop. */
export const JOB_ZNODES_MAX = 20_000;
export const JOB_BYTES_MAX: number = 16 * 2 ** 20;
/** A move reads its source twice and its destination once. */
const READ_BYTES_MAX = 4 * JOB_BYTES_MAX;
/** What a decoded ACL entry takes besides its text. */
const ACL_ENTRY_BYTES = 64;
/** A login that has none may start one more, because a rate limit can make a job last long. */
export const JOBS_MAX = 2;
const PROGRESS_INTERVAL_MS = 200;
const WRITE_OPCODES: readonly number[] = [Op.multi, Op.removeRecursive, Op.setACL];

export interface SubtreeJob {
  readonly tree: TreeClient;
  /** The same without a limit on what it reads, for work that is divided into parts. */
  readonly unlimitedTree: TreeClient;
  /** For a job that only changes ACLs, and so has nothing to finish when it is stopped. */
  readonly aclTree: TreeClient;
  readonly options: ReadOptions & Pick<WriteOptions, 'leavesNoGuard' | 'choiceText'>;
  /** What the commands would print as warnings, so far. */
  readonly warnings: string[];
}

const running = new WeakMap<AdminPort, Set<HttpCall>>();

/**
 * Runs a subtree operation in a session of its own, so that it delays none of the caller's other
 * requests. It stops when the caller disconnects, or when `target` is replaced.
 */
export async function runJob<T>(
  call: HttpCall,
  run: (job: SubtreeJob) => Promise<T>,
  target?: ExpectedZnode,
): Promise<T> {
  const { port, socket } = call;
  const jobs = running.get(port) ?? new Set();
  running.set(port, jobs);
  const hasJob = [...jobs].some(({ login }) => login === call.login);
  if (jobs.size >= JOBS_MAX + (hasJob ? 0 : 1))
    throw new HttpError(429, 'tooManyRequests', `${JOBS_MAX} subtree operations are running`);
  jobs.add(call);
  let session: InProcessSession | undefined;
  try {
    session = await call.openSession('requests');
    const unlimitedTree = treeOf(call, session, isFinishing, target);
    const aclTree = limited(
      treeOf(call, session, () => false, target),
      session,
    );
    const warnings: string[] = [];
    const options = {
      signal: socket.signal,
      znodesMax: JOB_ZNODES_MAX,
      bytesMax: JOB_BYTES_MAX,
      leavesNoGuard: true,
      choiceText: (name: string) => `${name}=true`,
      onNote: (note: string) => warnings.push(note),
    };
    const job = {
      tree: limited(unlimitedTree, session),
      unlimitedTree,
      aclTree,
      options,
      warnings,
    };
    return await run(job);
  } catch (error) {
    if (!socket.signal.aborted) throw error;
    throw new HttpError(
      503,
      'connectionLoss',
      'the caller disconnected; the operation may be partly done',
    );
  } finally {
    jobs.delete(call);
    session?.close();
  }
}

/** Like `runJob`, but a caller that accepts NDJSON gets progress events before the outcome. */
export async function runWithProgress<T>(
  call: HttpCall,
  run: (job: SubtreeJob) => Promise<T>,
  target?: ExpectedZnode,
): Promise<T | Response> {
  const { outgoing, request } = call;
  if (!request.headers.get('accept')?.includes(JSON_LINES_TYPE)) return runJob(call, run, target);
  const send = (event: JobEvent<T>): void => {
    if (!outgoing.headersSent)
      outgoing.writeHead(200, { 'content-type': JSON_LINES_TYPE, 'x-accel-buffering': 'no' });
    outgoing.write(`${JSON.stringify(event)}\n`);
  };
  let dueMs = performance.now() + PROGRESS_INTERVAL_MS;
  const onProgress = (progress: PhaseProgress): void => {
    if (performance.now() < dueMs || outgoing.writableNeedDrain) return;
    dueMs = performance.now() + PROGRESS_INTERVAL_MS;
    send({ progress });
  };
  try {
    const result = await runJob(
      call,
      (job) => run({ ...job, options: { ...job.options, onProgress } }),
      target,
    );
    send({ result });
  } catch (error) {
    const failure = asHttpError(error);
    if (failure === null || !outgoing.headersSent) throw error;
    send({ failure: failure.toJSON() });
  }
  outgoing.end();
  return RESPONSE_ALREADY_SENT;
}

/** Like `runWithProgress`, but a failure after the first write does not pass for a refusal. */
export function runWriting<T>(
  call: HttpCall,
  finishing: string,
  run: (job: SubtreeJob) => Promise<T>,
  target?: ExpectedZnode,
): Promise<T | Response> {
  const write = (job: SubtreeJob): Promise<T> => {
    let hasBegun = false;
    const onProgress = (progress: PhaseProgress): void => {
      hasBegun ||= isWriting(progress);
      job.options.onProgress?.(progress);
    };
    return run({ ...job, options: { ...job.options, onProgress } }).catch((error: unknown) => {
      const failure = asHttpError(error);
      if (failure === null || !hasBegun) throw error;
      const message = `${failure.message}; it may be partly done; to finish it, ${finishing}`;
      throw new HttpError(failure.status, failure.code, message);
    });
  };
  return runWithProgress(call, write, target);
}

export function tooLarge(what: string): SubtreeError {
  const limits = `${JOB_ZNODES_MAX} znodes and ${bytesText(JOB_BYTES_MAX)}`;
  return new SubtreeError(
    'tooLarge',
    `${what} exceeds the HTTP limit of ${limits}; use the quoll command`,
  );
}

/** A stopped job still releases its guards, and gives a complete copy its final ACLs. */
function isFinishing(type: number, body: Body): boolean {
  if (type !== Op.guard) return type === Op.setACL;
  return (body as RecordOf<'GuardRequest'>).action === GuardAction.release;
}

/** When the caller leaves, the waiting requests are dropped unless `isKept` selects them. */
function treeOf(
  call: HttpCall,
  session: InProcessSession,
  isKept: (type: number, body: Body) => boolean,
  target: ExpectedZnode | undefined,
): TreeClient {
  const { signal } = call.socket;
  const writeSignal = target ? AbortSignal.any([signal, target.signal]) : signal;
  setMaxListeners(0, writeSignal);
  const send = <T extends Body>(type: number, body: Body): Promise<T> =>
    target && WRITE_OPCODES.includes(type)
      ? target.whileUnchanged(session, () => session.call<T>(type, body, writeSignal))
      : session.call(type, body, isKept(type, body) ? undefined : signal);
  const requests: ProtocolSession = {
    call: <T extends Body>(type: number, body: Body) =>
      send<T>(type, body).finally(() => call.socket.recordProgress()),
    subscribe: (path, flags, start) => list(session, path, flags, start(), signal),
  };
  const hasRemoveRecursive = hasFeature(session.connection.context, 'removeRecursive');
  return protocolTree(requests, call.port.config.juteMaxbuffer, hasRemoveRecursive);
}

/** A job's limits bound the listing, so it needs no flow control. */
async function list(
  session: InProcessSession,
  path: string,
  flags: number,
  add: (page: Reader) => boolean,
  signal: AbortSignal,
): Promise<boolean> {
  if (session.connection.context.subscriptions === null) return false;
  const start = new Writer();
  const cancel = new Writer();
  const from = { zxid: 0, check: NO_CHECK };
  encodeSubscribe(start, { id: 0, path, scope: Scope.subtree, flags, from, credit: 2 ** 30 });
  encodeAdjust(cancel, 0, 0, AdjustFlag.cancel);
  const listed = new Promise<boolean>((resolve, reject) => {
    const end = (settle: () => void): void => {
      session.onPage = () => {};
      settle();
    };
    session.onPage = (err, page) => {
      try {
        // A walk reports the error, or succeeds where the history was too short.
        if (err !== Err.ok || add(page)) end(() => resolve(err === Err.ok));
      } catch (error) {
        end(() => reject(error));
      }
    };
    session.callExtension(OP_SUBSCRIBE, start.written(), signal).catch(reject);
    void session.closed.then(() => resolve(false));
  });
  try {
    return await listed;
  } finally {
    await session.callExtension(OP_ADJUST_SUBSCRIPTION, cancel.written(), signal);
  }
}

/** Refuses a long child list before it is built, and bounds what a destination can add. */
function limited(tree: TreeClient, session: InProcessSession): TreeClient {
  const local = session.connection.context.state.tree;
  let bytes = 0;
  const count = (path: string, more: number): void => {
    bytes += more;
    if (bytes > READ_BYTES_MAX) throw tooLarge(`the subtree around ${path}`);
  };
  const countZnode = ({ path, stat, acl }: LiveZnode): void => {
    count(path, path.length + stat.dataLength);
    for (const { scheme, id } of acl ?? [])
      count(path, ACL_ENTRY_BYTES + scheme.length + id.length);
  };
  return {
    ...tree,
    // It would escape these limits, and saves no round trip within the server.
    multiRead: undefined,
    async getData(path) {
      const reply = await tree.getData(path);
      count(path, reply.stat.dataLength);
      return reply;
    },
    async getExact(path) {
      const znode = await tree.getExact(path);
      countZnode(znode);
      return znode;
    },
    list: (root, { onZnode, ...options }) =>
      tree.list(root, {
        ...options,
        onZnode: (znode) => {
          countZnode(znode);
          onZnode(znode);
        },
      }),
    async getAcl(path) {
      const reply = await tree.getAcl(path);
      for (const { scheme, id } of reply.acl)
        count(path, ACL_ENTRY_BYTES + scheme.length + id.length);
      return reply;
    },
    async getChildren(path) {
      const encoded = utf8Encode(path);
      const row = local.find(encoded, 0, encoded.length);
      if (row !== 0 && local.childCount(row) > JOB_ZNODES_MAX) {
        // Fails if the caller may not know that.
        await tree.getData(path);
        throw tooLarge(path);
      }
      const reply = await tree.getChildren(path);
      count(
        path,
        reply.children.reduce((sum, name) => sum + path.length + name.length, 0),
      );
      return reply;
    },
  };
}
