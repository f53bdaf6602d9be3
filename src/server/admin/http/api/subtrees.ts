import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import * as z from 'zod';
import { jsonExcess } from '../../../../common/base/json-size.ts';
import type { AclList } from '../../../../common/subtree/acl.ts';
import { changeAcls } from '../../../../common/subtree/change-acl.ts';
import { chunksOf, dumpLines, parseDump } from '../../../../common/subtree/dump-file.ts';
import { type MoveReport, moveSubtree } from '../../../../common/subtree/move.ts';
import { readSubtree } from '../../../../common/subtree/read.ts';
import type { WriteReport } from '../../../../common/subtree/report.ts';
import { copySubtree, writeSubtree } from '../../../../common/subtree/write.ts';
import type { PathList, Transfer } from '../api-types.ts';
import type { HttpCall } from '../call.ts';
import { badRequest } from '../errors.ts';
import { AuthorizedTreeView } from '../tree-view.ts';
import { AclInput, dumpAclWarnings } from './acl-input.ts';
import { aclSchema } from './acl-schema.ts';
import { dumpSchema } from './dump-schema.ts';
import { czxidSchema as czxid, ExpectedZnode } from './expected-znode.ts';
import { PlanCheck, planSchema as plan } from './preview.ts';
import { type Route, readBody, route } from './route.ts';
import { pathSchema, when } from './schemas.ts';
import {
  JOB_BYTES_MAX,
  JOB_ZNODES_MAX,
  runJob,
  runWriting,
  type SubtreeJob,
  tooLarge,
} from './subtree-job.ts';
import { guardWarningHeader, warned, warningsSchema } from './warnings.ts';

const LISTED_PATHS_MAX = 100;
/** Room for base64, paths and ACLs. */
export const HTTP_DUMP_BYTES_MAX: number = 2 * JOB_BYTES_MAX;

/** The destination becomes part of every path in the plan. */
export const DESTINATION_CHARS_MAX = 1_024;
/** Parsing blocks the event loop for a time that grows with the number of values. */
export const DUMP_VALUES_MAX: number = 20 * JOB_ZNODES_MAX;

const query = z.strictObject({ path: pathSchema });
const flag = z.boolean().default(false);
const dryRun = flag;
const queryFlag = z.stringbool().default(false);
const existing = z.enum(['refuse', 'merge', 'skip', 'overwrite']);
const destination = z.strictObject({
  to: pathSchema.check(z.maxLength(DESTINATION_CHARS_MAX)),
  acl: z.boolean().default(true),
  force: flag,
  dryRun,
  plan,
  czxid,
});
const paths = z.object({ count: z.int(), paths: z.array(z.string()).describe('The first 100.') });
const transfer = z.object({
  path: z.string(),
  created: paths,
  updated: paths,
  unchanged: z.int(),
  skipped: paths,
  skippedEphemerals: paths,
  lowCounters: paths,
  expiring: paths,
  deleted: z.int(),
  kept: paths,
  madePublic: paths,
  plan: z.string(),
  warnings: warningsSchema,
});

export const SUBTREE_ROUTES: readonly Route[] = [
  route(
    {
      method: 'POST',
      path: '/subtree/copy',
      summary: 'Copy a subtree',
      query,
      body: destination.extend({
        existing: existing.default('refuse'),
        ephemerals: z.enum(['skip', 'persist']).default('skip'),
        plain: flag,
        exact: flag,
      }),
      response: transfer,
    },
    async (call, { path }, { to, czxid, plan, ...choices }) => {
      const root = await ExpectedZnode.check(call, path, czxid);
      await checkSize(call, path);
      return runWriting(call, finishingOf(choices), async (job) => {
        const tree = root.asSource(job.tree);
        const check = new PlanCheck(plan);
        const options = { ...job.options, ...choices, onPlan: check.ofWrite };
        const report = await copySubtree({ tree, path }, { tree, path: to }, options);
        return transferOf(to, report, check, job.warnings);
      });
    },
  ),
  route(
    {
      method: 'POST',
      path: '/subtree/move',
      summary: 'Move or rename a subtree',
      query,
      body: destination.extend({
        existing: existing.exclude(['skip']).default('refuse'),
        ephemerals: z.enum(['refuse', 'leave']).default('refuse'),
      }),
      response: transfer,
    },
    async (call, { path }, { to, czxid, plan, ...choices }) => {
      const root = await ExpectedZnode.check(call, path, czxid);
      await checkSize(call, path);
      return runWriting(call, finishingOf(choices), async (job) => {
        const tree = root.asSource(job.tree);
        const check = new PlanCheck(plan);
        const options = { ...job.options, ...choices, onPlan: check.ofWrite };
        const report = await moveSubtree({ tree, path }, { tree, path: to }, options);
        return transferOf(to, report, check, job.warnings);
      });
    },
  ),
  route(
    {
      method: 'GET',
      path: '/subtree/export',
      summary: 'Read a subtree in the format of quoll dump',
      query: query.extend({
        acl: z.stringbool().default(true),
        plain: queryFlag,
        czxid,
      }),
      response: dumpSchema,
    },
    async (call, { path, acl, plain, czxid }) => {
      const root = await ExpectedZnode.check(call, path, czxid);
      await checkSize(call, path);
      return runJob(call, async ({ tree, options, warnings }) => {
        const reading = { ...options, acl, rechecks: true };
        const subtree = await readSubtree(root.asSource(tree), path, reading);
        return sendLines(call, () => dumpLines(subtree, !plain), guardWarningHeader(warnings));
      });
    },
  ),
  route(
    {
      method: 'POST',
      path: '/subtree/import',
      summary: 'Write a dump to path, or to its original root',
      query: z.strictObject({
        path: pathSchema.optional(),
        existing: existing.default('refuse'),
        ephemerals: z.enum(['skip', 'persist']).default('skip'),
        acl: z.stringbool().default(true),
        plain: queryFlag,
        exact: queryFlag,
        force: queryFlag,
        dryRun: queryFlag,
        plan,
      }),
      file: dumpSchema,
      response: transfer,
    },
    (call, { path, plan, ...choices }) =>
      runWriting(call, finishingOf(choices), async ({ tree, options, warnings }) => {
        const bytes = await readBody(call, HTTP_DUMP_BYTES_MAX);
        if (jsonExcess(bytes, DUMP_VALUES_MAX) !== null) throw tooLarge('the file');
        const source = await parseDump(bytes);
        if (source.znodes.length > JOB_ZNODES_MAX) throw tooLarge('the file');
        const to = { tree, path: path ?? source.root };
        if (to.path.length > DESTINATION_CHARS_MAX)
          throw badRequest(`the destination is longer than ${DESTINATION_CHARS_MAX} characters`);
        if (choices.acl) warnings.push(...(await dumpAclWarnings(call, source)));
        const all = { ...options, ...choices, command: 'load' } as const;
        const check = new PlanCheck(plan);
        const report = await writeSubtree(source, to, { ...all, onPlan: check.ofWrite });
        return transferOf(to.path, report, check, warnings);
      }),
  ),
  route(
    {
      method: 'POST',
      path: '/subtree/acl',
      summary: 'Replace, grant or revoke permissions throughout a subtree',
      query,
      body: z
        .strictObject({
          mode: z.enum(['set', 'add', 'remove']),
          acl: aclSchema,
          dryRun,
          plan,
          czxid,
        })
        .meta(when('mode', ['set'], { properties: { acl: { minItems: 1 } } }, {})),
      response: z.object({
        changed: paths,
        unchanged: z.int(),
        madePublic: paths,
        plan: z.string(),
        warnings: warningsSchema,
      }),
    },
    async (call, { path }, body) => {
      const input = new AclInput(call, body.acl, body.mode === 'remove' ? 'revoke' : 'grant');
      const acl = body.mode === 'remove' ? input.entries.concat(input.unhashed) : input.entries;
      if (body.mode !== 'remove') input.checkEntries();
      const edit = { mode: body.mode, acl };
      const root = await ExpectedZnode.check(call, path, body.czxid);
      const change = async ({ aclTree: tree, options, warnings }: SubtreeJob) => {
        const review = async (stored: AclList[], resulting: AclList[]): Promise<void> => {
          if (input.hasDoubts && edit.mode !== 'remove')
            warnings.push(...(await input.review(stored, resulting)));
        };
        const check = new PlanCheck(body.plan);
        const all = { ...options, dryRun: body.dryRun, review, onPlan: check.ofAcls };
        const report = await changeAcls(tree, path, edit, all);
        const changed = listOf(report.changed.map((one) => one.path));
        const madePublic = listOf(report.madePublic);
        return { ...report, changed, madePublic, plan: check.plan, ...warned(warnings) };
      };
      return runWriting(call, 'repeat it', change, root);
    },
  ),
];

/** Refuses a large source before any of it is read. */
async function checkSize(call: HttpCall, path: string): Promise<void> {
  await call.sync();
  const view = await AuthorizedTreeView.at(call, path);
  const row = view.find(path);
  if (
    view.tree.descendantCount(row) >= JOB_ZNODES_MAX ||
    view.tree.descendantBytes(row) > JOB_BYTES_MAX
  )
    throw tooLarge(path);
}

function finishingOf(choices: { readonly existing: string }): string {
  return choices.existing === 'refuse' ? 'repeat it with existing=merge' : 'repeat it';
}

function listOf(all: readonly string[]): PathList {
  return { count: all.length, paths: all.slice(0, LISTED_PATHS_MAX) };
}

function transferOf(
  path: string,
  report: WriteReport & Partial<MoveReport>,
  { plan }: PlanCheck,
  warnings: readonly string[],
): Transfer {
  return {
    path,
    created: listOf(report.created),
    updated: listOf(report.updated),
    unchanged: report.unchanged,
    skipped: listOf(report.skipped),
    skippedEphemerals: listOf(report.skippedEphemerals),
    lowCounters: listOf(report.counters.flatMap((one) => (one.isRaised ? [] : [one.path]))),
    expiring: listOf(report.expiring),
    deleted: report.deleted ?? 0,
    kept: listOf(report.kept ?? []),
    madePublic: listOf(report.madePublic),
    plan,
    ...warned(warnings),
  };
}

/** Waits for a slow reader. */
async function sendLines(
  { outgoing, socket }: HttpCall,
  lines: () => Iterable<string>,
  headers: Record<string, string>,
): Promise<Response> {
  // Without chunked encoding, only the length tells a whole body from a truncated one.
  if (!outgoing.useChunkedEncodingByDefault) {
    let bytes = 0;
    for await (const chunk of pacedChunks(lines())) bytes += Buffer.byteLength(chunk);
    outgoing.setHeader('content-length', bytes);
  }
  outgoing.writeHead(200, { 'content-type': 'application/json', ...headers });
  for await (const chunk of pacedChunks(lines()))
    if (!outgoing.write(chunk)) await once(outgoing, 'drain', { signal: socket.signal });
  outgoing.end();
  return RESPONSE_ALREADY_SENT;
}

/** Lets the event loop run between chunks. */
async function* pacedChunks(lines: Iterable<string>): AsyncGenerator<string> {
  for (const chunk of chunksOf(lines)) {
    yield chunk;
    await setImmediate();
  }
}
