import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { errorOf } from '../../common/base/error-of.ts';
import { addressText } from '../../common/base/format.ts';
import { printable } from '../../common/base/printable.ts';
import type { Peer } from '../../common/io/network.ts';
import { processExists } from '../../common/io/node/process/process-exists.ts';
import type { StopVerdict } from '../../server/health/ensemble/safe-to-stop.ts';
import { hasReason, reasonText } from '../../server/health/service-state.ts';
import type { CommandContext } from '../command.ts';
import { askWord } from '../connection/ask-word.ts';
import { findServer } from '../connection/find-server.ts';
import {
  type ConnectionSettings,
  loadConnection,
  loadEnsembleConnection,
} from '../connection/load.ts';
import { TLS_OPTIONS } from '../connection/missing-option.ts';
import { addConnectionOptions } from '../connection/options.ts';
import { oneServer, parseServer, serverOption } from '../connection/server-address.ts';
import { integerParser } from '../connection/servers.ts';
import { NoLocalAccessError, type TargetArguments } from '../connection/target.ts';
import { durationOption } from '../durations.ts';
import { CommandError } from '../exit-code.ts';
import { statusHost } from '../status/host.ts';
import { field, parseHealth, probe } from '../status/probe.ts';
import { stopVerdict } from '../status/stop-verdict.ts';

const WAIT_POLL_MS = 200;
const STOP_POLL_MS = 1_000;
/** ZooKeeper logs each word that it does not know, but one miss may be a dropped connection. */
const HEALTH_MISSES_MAX = 3;
const UNSAFE = 4;

const WAIT_HELP = `
A server in read-only mode does not count as serving; a leader with leaderServes=no does. Also works
with Apache ZooKeeper.

Examples:
  quoll wait --server zk1:2181 --timeout 2m
  quoll wait --config /etc/quoll/zoo.cfg

Exit codes: 0 serving, 1 not serving in time, 2 invalid arguments.`;

const STOP_HELP = `
It is safe if the other voters that are serving and caught up form a quorum. The command takes
no lock, so stop one server at a time. Also works with Apache ZooKeeper.

Examples:
  quoll safe-to-stop --server zk1:2181 --timeout 5m && ssh zk1 systemctl restart quoll
  quoll safe-to-stop --server zk2:2181 --id 1 --json

Exit codes: 0 safe, 1 cannot tell, 2 invalid arguments, 4 not safe.`;

interface PollArguments extends TargetArguments {
  readonly timeout: number;
}

export function registerWait(program: Command, { terminal, setExitCode }: CommandContext): void {
  const command = program.command('wait').description('wait until a server serves clients');
  addTargetOptions(command, 60).option(
    '--pid <pid>',
    'give up when this process has exited',
    integerParser(1),
  );
  addConnectionOptions(command)
    .addHelpText('after', WAIT_HELP)
    .action(async (args: PollArguments & { pid?: number }) => {
      const startedMs = performance.now();
      const hasExited = (): boolean => args.pid !== undefined && !processExists(args.pid);
      const peer = await startedServer(args, hasExited);
      const connection = await loadConnection(args);
      const isDelegatingLeader = delegatingLeaderCheck(connection, peer);
      const { isServing, text } = await poll(
        () => servingState(connection.network, peer, isDelegatingLeader),
        (state) => state.isServing || hasExited(),
        args.timeout - (performance.now() - startedMs) / 1_000,
        WAIT_POLL_MS,
      );
      const address = addressText(peer);
      if (isServing) return terminal.out(`${printable(`${address} is serving as ${text}`)}\n`);
      const reason = hasExited()
        ? `process ${args.pid} has exited`
        : ((await whyNotServing(connection, peer)) ?? text);
      terminal.err(`error: ${printable(`${address} is not serving: ${reason}`)}\n`);
      setExitCode(1);
    });
}

export function registerSafeToStop(program: Command, context: CommandContext): void {
  const command = program
    .command('safe-to-stop')
    .description('check that the ensemble keeps its quorum without a server');
  addTargetOptions(command, 0)
    .option('--id <id>', 'ask about this member instead of the server itself', integerParser(0))
    .option('--json', 'print JSON');
  addConnectionOptions(command)
    .addHelpText('after', STOP_HELP)
    .action(async (args: PollArguments & { id?: number; json?: boolean }) => {
      const peer = parseServer(oneServer(args.server));
      const host = statusHost(await loadEnsembleConnection(args, [peer]));
      const verdict = await poll(
        () => stopVerdict(host, peer, args.id),
        ({ code }) => code !== 'quorum-at-risk',
        args.timeout,
        STOP_POLL_MS,
      );
      const [exitCode, label] = outcomeOf(verdict);
      const text = args.json ? JSON.stringify(verdict) : `${label}: ${verdict.message}`;
      context.terminal.out(`${printable(text)}\n`);
      context.setExitCode(exitCode);
    });
}

function outcomeOf({ safe, code }: StopVerdict): [exitCode: number, label: string] {
  if (safe) return [0, 'safe to stop'];
  return code === 'unknown' ? [1, 'cannot tell'] : [UNSAFE, 'not safe to stop'];
}

function addTargetOptions(command: Command, timeoutSeconds: number): Command {
  return command.addOption(serverOption('the')).addOption(
    durationOption('--timeout', 'how long to keep trying', {
      bare: 's',
      initial: timeoutSeconds,
    }),
  );
}

async function poll<T>(
  attempt: () => Promise<T>,
  isFinal: (result: T) => boolean,
  timeoutSeconds: number,
  everyMs: number,
): Promise<T> {
  const deadlineMs = performance.now() + 1_000 * timeoutSeconds;
  for (;;) {
    const result = await attempt();
    const leftMs = deadlineMs - performance.now();
    if (isFinal(result) || leftMs <= 0) return result;
    await sleep(Math.min(everyMs, leftMs));
  }
}

/** With `--data-dir`, the address is known only when the server has started there. */
async function startedServer(args: PollArguments, hasExited: () => boolean): Promise<Peer> {
  const { dataDir, server, timeout } = args;
  if (dataDir === undefined) return parseServer(oneServer(server));
  const search = (): Promise<string | NoLocalAccessError> =>
    findServer(dataDir, server, args).catch((error: unknown) => {
      if (error instanceof NoLocalAccessError) return error;
      throw error;
    });
  const isFinal = (result: unknown): boolean => typeof result === 'string' || hasExited();
  const found = await poll(search, isFinal, timeout, WAIT_POLL_MS);
  if (typeof found === 'string') return parseServer(found);
  throw new CommandError(found.message, { code: 'unreachable' });
}

/** `text` is the server's mode, or why it is not serving. */
async function servingState(
  network: ConnectionSettings['network'],
  peer: Peer,
  isDelegatingLeader: () => Promise<boolean>,
): Promise<{ isServing: boolean; text: string }> {
  try {
    const srvr = await askWord(network, peer, 'srvr');
    const mode = field(srvr, 'Mode');
    if (mode === 'read-only') return { isServing: false, text: 'it is in read-only mode' };
    if (mode !== undefined) return { isServing: true, text: mode };
    if (!/zookeeper/i.test(srvr))
      return { isServing: false, text: `no valid answer to srvr; a TLS port needs ${TLS_OPTIONS}` };
    return (await isDelegatingLeader())
      ? { isServing: true, text: 'leader, and leaves clients to its followers' }
      : { isServing: false, text: 'it is starting or has no leader; run quoll status' };
  } catch (error) {
    return { isServing: false, text: errorOf(error).message };
  }
}

/** Only `hlth` shows a leader with `leaderServes=no`. */
function delegatingLeaderCheck(
  { network }: ConnectionSettings,
  peer: Peer,
): () => Promise<boolean> {
  let misses = 0;
  return async () => {
    if (misses >= HEALTH_MISSES_MAX) return false;
    const service = parseHealth(await askWord(network, peer, 'hlth').catch(() => ''))?.service;
    misses = service === undefined ? misses + 1 : 0;
    return service?.countsForQuorum === true && hasReason(service, 'leader-serves-no');
  };
}

/** Asked only once, because ZooKeeper logs each word that it does not know. */
async function whyNotServing(
  connection: ConnectionSettings,
  peer: Peer,
): Promise<string | undefined> {
  const { error, health } = await probe(statusHost(connection), peer);
  const [reason] = health?.service.acceptsSessions === false ? health.service.reasons : [];
  return reason === undefined ? error : reasonText(reason);
}
