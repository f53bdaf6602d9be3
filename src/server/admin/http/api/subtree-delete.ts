// A parent that has grown out of bounds is the usual reason for a recursive delete, so this is the
// one subtree operation without a size limit. It counts in the tree, and deletes in parts if one
// transaction cannot.
import * as z from 'zod';
import { RECURSIVE_DELETE_ZNODES_MAX } from '../../../../common/base/limits.ts';
import { Err } from '../../../../common/protocol/constants.ts';
import {
  afterDeleting,
  changedSincePreview,
  checkConfirmed,
  checkDeletions,
  type DeleteOptions,
  type DeletePreview,
  type DeleteReport,
  deleteAtOnce,
  deleteSubtree,
} from '../../../../common/subtree/delete.ts';
import { requestError, SubtreeError, unless } from '../../../../common/subtree/errors.ts';
import { mergedCommit } from '../../../../common/subtree/merger.ts';
import { checkWritable } from '../../../../common/subtree/paths.ts';
import { checkDeletable } from '../../../../common/subtree/policy.ts';
import { kindOf, NodeKind } from '../../../../core/state/node-kind.ts';
import type { Row } from '../../../../core/state/tree/layout.ts';
import { hasFeature } from '../../../port/keeper/features.ts';
import { zxidHex } from '../../four-letter/format.ts';
import type { Deletion } from '../api-types.ts';
import type { HttpCall } from '../call.ts';
import { badRequest } from '../errors.ts';
import { AuthorizedTreeView } from '../tree-view.ts';
import { czxidSchema, ExpectedZnode } from './expected-znode.ts';
import { type Route, route } from './route.ts';
import { pathSchema, when } from './schemas.ts';
import { JOB_ZNODES_MAX, runWithProgress, type SubtreeJob } from './subtree-job.ts';

const PARTS_IN_FLIGHT = 128;
const PART_ZNODES_MAX = 512;

const bodySchema = z
  .strictObject({
    plan: czxidSchema.describe(
      'From a dry run. A subtree that has newer znodes or values is refused.',
    ),
    znodes: z.int().min(1).optional().describe('A subtree with more znodes is refused.'),
    dryRun: z.boolean().default(false),
    czxid: czxidSchema,
  })
  .meta(when('dryRun', [true], {}, { anyOf: [{ required: ['plan'] }, { required: ['znodes'] }] }));

export const SUBTREE_DELETE_ROUTE: Route = route(
  {
    method: 'POST',
    path: '/subtree/delete',
    summary: 'Count or delete a znode and its descendants',
    query: z.strictObject({ path: pathSchema }),
    body: bodySchema,
    response: z.object({
      znodes: z.int(),
      ephemerals: z.int(),
      bytes: z.int(),
      plan: z.string().optional().describe('Only from a dry run.'),
    }),
  },
  async (call, { path }, { plan, znodes, dryRun, czxid }) => {
    if (!dryRun && plan === undefined && znodes === undefined)
      throw badRequest('plan or znodes is required; a dryRun returns both');
    const root = await ExpectedZnode.check(call, path, czxid);
    const run = async (job: SubtreeJob): Promise<Deletion> => {
      await call.sync();
      if (!dryRun) {
        const preview = plan === undefined ? undefined : previewOf(call, path, Number(plan));
        return deleteRecursively(call, job, path, { confirmedZnodes: znodes, preview });
      }
      // A zxid serves as the plan, because unlike a hash it also judges each part by itself.
      const { zxid } = call.session.connection.context.state;
      return { ...(await deleteRecursively(call, job, path, { dryRun })), plan: zxidHex(zxid) };
    };
    return runWithProgress(call, run, root);
  },
);

function previewOf(call: HttpCall, path: string, zxid: number): DeletePreview {
  const recheck = async (): Promise<void> => {
    await call.sync();
    const view = new AuthorizedTreeView(call);
    const { tree } = view;
    // It needs no pause: it ends at the first new znode, and the others fit one transaction.
    const rows = [view.find(path)];
    for (const parent of rows) {
      if (tree.mzxid(parent) > zxid) throw changedSincePreview(path);
      for (let row = tree.firstChild(parent); row !== 0; row = tree.nextSibling(row)) {
        if (tree.czxid(row) > zxid) throw changedSincePreview(path);
        rows.push(row);
      }
    }
  };
  const hasCheckStat = hasFeature(call.session.connection.context, 'checkStat');
  return { zxid, hasCheckStat, recheck };
}

async function deleteRecursively(
  call: HttpCall,
  job: SubtreeJob,
  path: string,
  options: DeleteOptions,
): Promise<DeleteReport> {
  const view = await AuthorizedTreeView.at(call, path);
  if (path === '/' || sizeOf(view, view.find(path)) <= JOB_ZNODES_MAX)
    return deleteSubtree(job.tree, path, { ...job.options, ...options });
  checkWritable(job.tree, path);
  await checkDeletable(job.tree, path);
  const { preview } = options;
  const { pathBytes, samples, ...counted } = await count(view, path, preview);
  await checkDeletions(job.tree, path, [path, ...samples.values()], job.options);
  if (options.dryRun) return counted;
  checkConfirmed(path, counted.znodes, options);
  if (await deleteAtOnce(job.tree, path, counted.znodes, pathBytes, preview)) return counted;
  const deleted = { znodes: 0, ephemerals: 0, bytes: 0 };
  // Each part is listed just before its deletion, so it needs no second check.
  const partPreview = preview && { ...preview, recheck: undefined };
  await deleteInParts(view, job, path, counted.znodes, deleted, partPreview).catch(
    (error: unknown) => {
      throw afterDeleting(error, path, deleted.znodes);
    },
  );
  return deleted;
}

function sizeOf({ tree }: AuthorizedTreeView, row: Row): number {
  return tree.descendantCount(row) + 1;
}

/** `samples` has one child for each ACL of a parent. */
async function count(
  view: AuthorizedTreeView,
  path: string,
  preview: DeletePreview | undefined,
): Promise<DeleteReport & { pathBytes: number; samples: Map<number, string> }> {
  const { tree } = view;
  const counted = { znodes: 0, ephemerals: 0, bytes: 0, pathBytes: 0 };
  const samples = new Map<number, string>();
  let top = view.find(path);
  for (let row = tree.firstRow; row < tree.endRow; row++) {
    if (view.shouldPause()) {
      await view.pause();
      top = view.find(path);
    }
    if (!view.mayList(row, top)) continue;
    if (!view.mayRead(row)) throw requestError(Err.noAuth, 'read', view.path(row));
    if (preview && tree.mzxid(row) > preview.zxid) throw changedSincePreview(view.path(row));
    counted.znodes++;
    const parentAcl = tree.acl(tree.parent(row));
    if (!samples.has(parentAcl)) samples.set(parentAcl, view.path(row));
    // More znodes than this are deleted in parts, whatever their paths.
    if (counted.znodes <= RECURSIVE_DELETE_ZNODES_MAX)
      counted.pathBytes += Buffer.byteLength(view.path(row));
    counted.bytes += Math.max(tree.dataLength(row), 0);
    if (kindOf(tree.ownerHigh(row), tree.ownerLow(row)) === NodeKind.ephemeral)
      counted.ephemerals++;
  }
  return { ...counted, samples };
}

/** Adds each part to `deleted`. */
async function deleteInParts(
  view: AuthorizedTreeView,
  job: SubtreeJob,
  root: string,
  total: number,
  deleted: Record<keyof DeleteReport, number>,
  preview: DeletePreview | undefined,
): Promise<void> {
  const { signal, onProgress } = job.options;
  const tree = {
    ...job.unlimitedTree,
    // The view has picked the parts from this server's current state.
    sync: async () => {},
    // Each part may be a single znode.
    commit: mergedCommit(job.unlimitedTree),
  };
  const remove = async (path: string): Promise<void> => {
    const part = await unless(
      deleteSubtree(tree, path, { signal, znodesMax: JOB_ZNODES_MAX, preview }),
      'noNode',
    );
    for (const key of ['znodes', 'ephemerals', 'bytes'] as const) deleted[key] += part?.[key] ?? 0;
  };
  for (let parts: string[] = []; parts[0] !== root; ) {
    await view.pauseWithoutRows();
    const top = view.find(root);
    if (deleted.znodes + sizeOf(view, top) > total) {
      const message = `another client is creating znodes below ${root}`;
      throw new SubtreeError('conflict', message);
    }
    parts = nextParts(view, top);
    for (const outcome of await Promise.allSettled(parts.map(remove)))
      if (outcome.status === 'rejected') throw outcome.reason;
    onProgress?.({ phase: 'delete', done: deleted.znodes, total });
  }
}

/** Small subtrees with a common parent; or `top` itself once it is small. */
function nextParts(view: AuthorizedTreeView, top: Row): string[] {
  const { tree } = view;
  let row = top;
  while (sizeOf(view, row) > PART_ZNODES_MAX) {
    if (!view.mayRead(row)) throw requestError(Err.noAuth, 'read', view.path(row));
    row = tree.firstChild(row);
  }
  if (row === top) return [view.path(top)];
  const parts: string[] = [];
  for (let size = 0; row !== 0 && parts.length < PARTS_IN_FLIGHT; row = tree.nextSibling(row)) {
    size += sizeOf(view, row);
    if (size > PART_ZNODES_MAX) break;
    parts.push(view.path(row));
  }
  return parts;
}
