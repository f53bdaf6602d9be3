import { each } from '../../../../common/io/slices.ts';
import { Identities } from '../../../../core/state/identities.ts';
import type { ServerContext } from '../../../port/context.ts';
import { readOnlyText, resetServer } from '../../four-letter/status.ts';
import { watchCounts } from '../../four-letter/watch-lists.ts';
import { NEEDS_READ_ACCESS, NOT_SERVING, TRACE_MASK_DEFAULT } from '../../four-letter/words.ts';
import type { HttpCall } from '../call.ts';
import { HttpError } from '../errors.ts';
import { principalOf } from '../guards.ts';
import type { JsonFields } from './json.ts';
import { dump, watches } from './paths.ts';
import { leader, observers, votingView, zabState } from './quorum.ts';
import {
  configuration,
  connections,
  digests,
  environment,
  monitor,
  serverStats,
  shedConnections,
} from './server.ts';
import { lastSnapshot, snapshotCommand } from './snapshot.ts';

type Result = JsonFields | Promise<JsonFields | Response>;

export interface Command {
  /** The primary name first. It needs a row in `server/security/access.ts`. */
  readonly names: readonly [string, ...string[]];
  /** The four-letter word that reveals the same, if that is not the last name. */
  readonly word?: string;
  readonly run: (call: HttpCall) => Result;
}

/** The commands of ZooKeeper 3.10's AdminServer, for one server. */
export function createCommands(): Command[] {
  return [...COMMANDS, ...traceCommands(), { names: ['snapshot', 'snap'], run: snapshotCommand() }];
}

const COMMANDS: readonly Command[] = [
  { names: ['configuration', 'config', 'conf'], run: serving(({ port }) => configuration(port)) },
  {
    names: ['connection_stat_reset', 'crst'],
    run: serving(async (_, { replica, connections: all }) => {
      await replica.slices.result(each(all, 1, (connection) => connection.resetStats()));
      return {};
    }),
  },
  { names: ['connections', 'cons'], run: serving(allConnections) },
  {
    names: ['dirs'],
    run: serving(({ port: { status } }) => ({
      datadir_size: status.diskUsage.dataDir.bytes,
      logdir_size: status.diskUsage.logDir.bytes,
    })),
  },
  { names: ['dump'], run: dump },
  { names: ['environment', 'env', 'envi'], run: ({ port }) => environment(port) },
  { names: ['hash'], run: serving((_, context) => digests(context)) },
  {
    names: ['initial_configuration', 'icfg'],
    word: 'conf',
    run: serving(({ port }) => ({ initial_configuration: port.admin.configText })),
  },
  {
    names: ['is_read_only', 'isro'],
    run: serving(({ port }) => ({ read_only: readOnlyText(port.status) === 'ro' })),
  },
  { names: ['last_snapshot', 'lsnp'], run: serving(({ port }) => lastSnapshot(port)) },
  { names: ['leader', 'lead'], run: serving(({ port }) => leader(port)) },
  {
    names: ['monitor', 'mntr'],
    run: ({ port, socket }) => monitor(port, socket.stream.remoteAddress),
  },
  // There are no counters per observer to reset.
  { names: ['observer_connection_stat_reset', 'orst'], run: serving(() => ({})) },
  { names: ['observers', 'obsr'], run: serving(({ port }) => observers(port)) },
  { names: ['restore', 'rest'], run: refuseRestore },
  { names: ['ruok'], run: serving(() => ({})) },
  {
    names: ['server_stats', 'srvr'],
    run: serving(({ port }, context) => serverStats(port, context)),
  },
  { names: ['shed_connections', 'shed'], run: shedConnections },
  {
    names: ['stat_reset', 'srst'],
    run: action(({ port }, context) => resetServer(port.status, { context })),
  },
  {
    names: ['stats', 'stat'],
    run: serving(async ({ port }, context) => ({
      ...serverStats(port, context),
      ...(await connections(context, true)),
    })),
  },
  { names: ['system_properties', 'sysp'], word: 'envi', run: ({ port }) => environment(port) },
  { names: ['voting_view'], run: serving(({ port }) => votingView(port)) },
  { names: ['watch_summary', 'wchs'], run: serving((_, context) => watchSummary(context)) },
  { names: ['watches', 'wchc'], run: (call) => watches(call, 'session') },
  { names: ['watches_by_path', 'wchp'], run: (call) => watches(call, 'path') },
  { names: ['zabstate'], run: ({ port }) => zabState(port) },
];

function serving(run: (call: HttpCall, context: ServerContext) => Result): Command['run'] {
  return (call) => {
    const { status } = call.port;
    if (status.clients === null || !status.serving()) return { error: NOT_SERVING };
    return run(call, status.clients.context);
  };
}

function action(run: (call: HttpCall, context: ServerContext) => void): Command['run'] {
  return serving((call, context) => {
    run(call, context);
    return {};
  });
}

/** Like `cons`, it has no session, so the address and the certificate decide. */
function allConnections(
  { port, request, socket }: HttpCall,
  context: ServerContext,
): Promise<JsonFields> {
  const { policy } = context.state;
  if (policy !== null) {
    const principal = principalOf(request, socket.stream, port);
    const own = new Identities([{ scheme: 'ip', id: principal.address }]);
    const tenant = policy.tenantOf(context.authenticator.withCertificate(own, principal));
    if (!tenant.readsEverything) throw new HttpError(403, 'noAuth', NEEDS_READ_ACCESS);
  }
  return connections(context, false);
}

function watchSummary(context: ServerContext): JsonFields {
  const { watchers, paths, total } = watchCounts(context);
  return { num_connections: watchers, num_paths: paths, num_total_watches: total };
}

function refuseRestore(): never {
  throw new HttpError(
    501,
    'unsupported',
    'restoring one running server would make it diverge from its log; stop the servers and use quoll restore',
  );
}

/** The mask is stored and has no effect. */
function traceCommands(): Command[] {
  let tracemask = TRACE_MASK_DEFAULT;
  const set = ({ request }: HttpCall): JsonFields => {
    const text = new URL(request.url).searchParams.get('traceMask');
    const error = 'setTraceMask requires long traceMask argument';
    if (text === null) return { error };
    if (!/^[-+]?\d{1,19}$/.test(text)) return { error: `${error}, got ${text}` };
    tracemask = BigInt.asIntN(64, BigInt(text));
    return { tracemask };
  };
  return [
    { names: ['get_trace_mask', 'gtmk'], run: () => ({ tracemask }) },
    { names: ['set_trace_mask', 'stmk'], run: set },
  ];
}
