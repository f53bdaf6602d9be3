import { errorOf } from '../../base/error-of.ts';
import { printable } from '../../base/printable.ts';
import type { Client } from '../../client/client.ts';
import { ZooKeeperError } from '../../client/errors.ts';
import { readFile } from '../../io/node/machine.ts';
import { Err } from '../../protocol/constants.ts';
import type { PolicyDocument, PolicySurvey } from '../../protocol/policy.ts';
import { isSystemSubtree } from '../../state/policy/places.ts';
import { resolveTarget } from '../admin-target.ts';
import { loadConnection } from '../connection/load.ts';
import { CommandError, ExitCode, InvocationError } from '../exit-code.ts';
import { confirm } from '../operator.ts';
import type { Target } from '../operator-options.ts';
import { parseServer } from '../server-address.ts';
import type { Stdio } from '../stdio.ts';
import { printJson, printWarning, type Terminal } from '../terminal.ts';
import { readInput } from '../znodes/input.ts';
import { PolicyClient } from './policy-client.ts';
import { parsePolicyFile } from './policy-file.ts';
import { impactText, mayCutOff, statusText, versionText, warningsOf } from './report.ts';

const FILE_LIMIT = { bytes: 4_194_304, problem: 'a policy file has at most 4 MiB' };

export interface TenantsArguments extends Target {
  readonly json?: boolean;
  readonly yes?: boolean;
  readonly offline?: boolean;
  readonly ifVersion?: number;
}

export interface Streams {
  readonly terminal: Terminal;
  readonly stdin: Stdio['stdin'];
}

async function asOperator<T>(args: Target, use: (client: PolicyClient) => Promise<T>): Promise<T> {
  const connection = await loadConnection(args);
  const { server, token } = resolveTarget(args, { ...connection, readFile });
  parseServer(server);
  return PolicyClient.with(server, token, connection, use);
}

async function readPolicy(file: string, stdin: Stdio['stdin']): Promise<PolicyDocument> {
  const bytes = await readInput(file, stdin, FILE_LIMIT);
  return parsePolicyFile(file === '-' ? 'standard input' : file, bytes);
}

export async function show(args: TenantsArguments, { terminal }: Streams): Promise<number> {
  const status = await asOperator(args, (client) => client.status());
  terminal.out(args.json ? `${JSON.stringify(status.document, null, 2)}\n` : statusText(status));
  return ExitCode.ok;
}

export async function check(
  file: string,
  args: TenantsArguments,
  streams: Streams,
): Promise<number> {
  const { terminal, stdin } = streams;
  const document = await readPolicy(file, stdin);
  if (args.offline) {
    if (args.json) printJson(terminal, { valid: true });
    else terminal.out('The policy is valid.\n');
    return ExitCode.ok;
  }
  const survey = await asOperator(args, (client) => surveyOf(client, document, terminal));
  if (args.json) printJson(terminal, survey);
  else terminal.out(impactText(survey));
  const isExceeded = survey.impacts.some(({ exceeded }) => exceeded.length > 0);
  return mayCutOff(survey) || isExceeded ? ExitCode.unexpected : ExitCode.ok;
}

export async function apply(
  file: string,
  args: TenantsArguments,
  streams: Streams,
): Promise<number> {
  const { terminal, stdin } = streams;
  const document = await readPolicy(file, stdin);
  return asOperator(args, async (client) => {
    const { version } = await client.status();
    const survey = await surveyOf(client, document, terminal);
    terminal.out(impactText(survey));
    if (mayCutOff(survey) && !args.yes) {
      if (file === '-') throw new InvocationError('pass --yes to apply the policy anyway');
      await confirm('Apply the policy anyway?', terminal, stdin);
    }
    await client.set(document, args.ifVersion ?? version);
    terminal.out(`Applied policy version ${versionText((await client.status()).version)}.\n`);
    await createAncestors(client.zk, document, terminal);
    return ExitCode.ok;
  });
}

export function off(args: TenantsArguments, { terminal }: Streams): Promise<number> {
  return asOperator(args, async (client) => {
    const { version, document } = await client.status();
    if (document !== null) await client.set(null, args.ifVersion ?? version);
    terminal.out(
      document === null
        ? 'There is no tenant policy.\n'
        : `Removed policy version ${versionText(version)}. Only ACLs restrict clients now.\n`,
    );
    return ExitCode.ok;
  });
}

async function surveyOf(
  client: PolicyClient,
  document: PolicyDocument,
  terminal: Terminal,
): Promise<PolicySurvey> {
  const survey = await client.check(document);
  for (const warning of warningsOf(document, survey)) printWarning(terminal, warning);
  return survey;
}

/** A tenant may create its own path, but nothing above it. */
async function createAncestors(
  zk: Client,
  { paths }: PolicyDocument,
  terminal: Terminal,
): Promise<void> {
  const ancestors = new Set<string>();
  for (const [path, { access, dryRun }] of Object.entries(paths)) {
    if (access === undefined || dryRun || isSystemSubtree(path)) continue;
    for (let at = path.indexOf('/', 1); at > 0; at = path.indexOf('/', at + 1)) {
      ancestors.add(path.slice(0, at));
    }
  }
  for (const path of ancestors) {
    try {
      // An ACL may hide a znode from the local user, and NoAuth then means that it exists.
      if (await zk.exists(path).catch((error) => hasCode(error, Err.noAuth))) continue;
      await zk.create(path);
      terminal.out(`Created ${printable(path)}.\n`);
    } catch (error) {
      if (hasCode(error, Err.nodeExists)) continue;
      const reason = `cannot create ${path}: ${errorOf(error).message}`;
      throw new CommandError(printable(`the policy is applied, but the command ${reason}`));
    }
  }
}

function hasCode(error: unknown, code: number): boolean {
  return error instanceof ZooKeeperError && error.code === code;
}
