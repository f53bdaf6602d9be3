import { errorOf } from '../../common/base/error-of.ts';
import { addressText } from '../../common/base/format.ts';
import { linesOf } from '../../common/base/text-file.ts';
import {
  type EnsembleText,
  isVoter,
  type NamedServer,
  parseEnsemble,
} from '../../common/protocol/ensemble-text.ts';
import { parseJoinAddress } from '../../common/protocol/join-address.ts';
import { Quorums } from '../../core/paxos/quorum.ts';
import { type Derivation, noteDerived, report } from './derivation.ts';
import { refuseOpenGossip } from './derive-gossip.ts';
import { checkServers } from './ensemble-checks.ts';
import type { OwnServer } from './own-server.ts';
import type { SettingSource } from './problem.ts';
import type { EnsembleConfig, EnsembleSettings } from './server-config.ts';
import { deriveTimeouts } from './timeouts.ts';

interface EnsembleDerived {
  readonly ensemble: EnsembleConfig | null;
  readonly own: OwnServer | null;
  readonly standaloneLine?: NamedServer;
}

const NONE: EnsembleDerived = { ensemble: null, own: null };
const JOINABLE = 'gossip.joinable';
/** Between the two ports of a server line, as ZooKeeper's guide has them: 2888 and 3888. */
const ELECTION_PORT_DISTANCE = 1_000;
const ELECTION_SIZE = 'quoll.electionQuorumSize';
const WRITE_SIZE = 'quoll.writeQuorumSize';
const ELECTION_TIMEOUT = 'quoll.electionTimeoutMs';
const HEARTBEAT = 'quoll.heartbeatIntervalMs';
/** A leader must survive a lost heartbeat or two. */
const HEARTBEATS_PER_TIMEOUT_MIN = 3;

/** ZooKeeper's rule: fewer than two voters means standalone, unless standaloneEnabled=false. */
export function deriveEnsemble(d: Derivation, shared: EnsembleSettings): EnsembleDerived {
  const text = readServers(d);
  if (text === null) return NONE;
  if (d.settings.text(JOINABLE) !== undefined) return joinable(d, text, shared);
  const voters = text.servers.filter(isVoter).length;
  const { standaloneEnabled } = shared;
  if (standaloneEnabled ? voters < 2 : voters < 1) return alone(d, text, standaloneEnabled);
  const own = ownServer(d, text);
  checkServers(d, text, own?.id);
  checkQuorums(d, text);
  if (own === null) return NONE;
  const { servers, hierarchical } = text;
  const { source } = ownLine(d, own);
  return {
    own: ownLine(d, own),
    ensemble: {
      serverId: own.id,
      servers,
      hierarchical,
      electionQuorumSize: d.settings.number(ELECTION_SIZE),
      writeQuorumSize: d.settings.number(WRITE_SIZE),
      mayHaveGrown: d.settings.boolean('reconfigEnabled'),
      majorityBootstrap: d.settings.text('quoll.bootstrap') === 'majority',
      ...(source.kind === 'file' ? { file: source.path } : {}),
      ...shared,
    },
  };
}

/** A server without server lines that observers may join runs as an ensemble of one. */
function joinable(d: Derivation, text: EnsembleText, shared: EnsembleSettings): EnsembleDerived {
  const address = parseJoinAddress(d.settings.text(JOINABLE) ?? '');
  if (typeof address === 'string') {
    report(d, 'error', JOINABLE, address);
    return NONE;
  }
  if (text.servers.length > 0) {
    const message =
      'applies only to a standalone server; observers can already join a server that has server lines';
    report(d, 'error', JOINABLE, message);
    return NONE;
  }
  refuseOpenGossip(d, JOINABLE, [address.host]);
  const ports = `${address.port}:${address.port + ELECTION_PORT_DISTANCE}`;
  const clientPort = d.settings.number('clientPort');
  const isTlsOnly = d.settings.has('secureClientPort') && !d.settings.has('clientPort');
  const client = clientPort > 0 && !isTlsOnly ? `;${clientPort}` : '';
  const host = addressText(address).replace(/\d+$/, '');
  const parsed = parseEnsemble([['server.1', `${host}${ports}${client}`]]);
  if ('key' in parsed) {
    report(d, 'error', JOINABLE, parsed.message);
    return NONE;
  }
  const sizes = { electionQuorumSize: 0, writeQuorumSize: 0 };
  return { own: null, ensemble: { serverId: 1, ...parsed, ...sizes, ...shared } };
}

export function deriveEnsembleSettings(d: Derivation): EnsembleSettings {
  const times = {
    ...timing(d),
    initLimitTicks: d.settings.numberIfSet('initLimit') ?? 0,
    syncLimitTicks: d.settings.numberIfSet('syncLimit') ?? 0,
  };
  const tickTimeMs = d.settings.number('tickTime');
  const cnxTimeoutMs = d.settings.number('cnxTimeout');
  return {
    quorumListenOnAllIPs: d.settings.boolean('quorumListenOnAllIPs'),
    readOnlyMode: d.settings.boolean('readonlymode.enabled'),
    localSessions: d.settings.boolean('localSessionsEnabled'),
    bindAttempts: d.settings.number('electionPortBindRetry'),
    leaderServes: d.settings.text('leaderServes') !== 'no',
    leaderPriority: d.settings.numberIfSet('quoll.leaderPriority'),
    standaloneEnabled: d.settings.boolean('standaloneEnabled'),
    autoReplace: d.settings.boolean('quoll.autoReplace'),
    applyServerLines: d.settings.boolean('reconfigEnabled')
      ? 'never'
      : d.settings.word('quoll.applyServerLines'),
    linearizableReads: d.settings.boolean('quoll.linearizableReads'),
    ...times,
    timeouts: deriveTimeouts({ ...times, tickTimeMs, cnxTimeoutMs }),
  };
}

/** Null when they can't be read. */
function readServers(d: Derivation): EnsembleText | null {
  const entries: [string, string][] = [];
  for (const { name, text } of d.settings.all()) {
    if (/^(server|group|weight)\./.test(name)) entries.push([name, text]);
  }
  const parsed = parseEnsemble(entries);
  if (!('key' in parsed)) return parsed;
  report(d, 'error', parsed.key, parsed.message);
  return null;
}

function ownLine(d: Derivation, { id, client, secureClient }: NamedServer): OwnServer {
  const name = [...d.settings.all()].find((one) => idOf(one.name) === id)?.name ?? `server.${id}`;
  return { id, name, source: d.settings.sourceOf(name), client, secureClient };
}

function idOf(name: string): number | null {
  return name.startsWith('server.') ? Number(name.slice('server.'.length)) : null;
}

function alone(d: Derivation, text: EnsembleText, standaloneEnabled: boolean): EnsembleDerived {
  const { servers } = text;
  if (!standaloneEnabled) {
    const message = 'false requires at least one voter; add server.1=host:port:port';
    report(d, 'error', 'standaloneEnabled', message);
    return NONE;
  }
  const observer = servers.find((server) => !isVoter(server));
  if (observer !== undefined) {
    const message = 'an observer needs two voters, or one with standaloneEnabled=false';
    report(d, 'error', ownLine(d, observer).name, message);
  }
  if (d.settings.text('peerType') === 'observer') {
    report(
      d,
      'warning',
      'peerType',
      'a standalone server cannot be an observer; remove the key or add server lines',
    );
  }
  const [only] = servers;
  return only === undefined
    ? NONE
    : { ensemble: null, own: ownLine(d, only), standaloneLine: only };
}

/** The server that myid names. */
function ownServer(d: Derivation, { servers }: EnsembleText): NamedServer | null {
  const dataDir = d.settings.text('dataDir');
  if (dataDir === undefined) return null;
  const path = `${dataDir.replace(/\/$/, '')}/myid`;
  const ids = servers.map((server) => server.id).join(', ');
  let text: string;
  try {
    text = d.readFile(path);
  } catch (error) {
    const isDenied = error instanceof Error && 'code' in error && error.code === 'EACCES';
    const cure = isDenied
      ? "run this as the server's user, who must be able to read it"
      : `create it with this server's id (one of ${ids}), such as ${servers[0]?.id}`;
    report(d, 'error', 'dataDir', `cannot read ${path}: ${errorOf(error).message}; ${cure}`);
    return null;
  }
  const line = (linesOf(text)[0] ?? '').trim();
  const own = servers.find((server) => /^\d{1,15}$/.test(line) && server.id === Number(line));
  if (own === undefined) {
    const source: SettingSource = { kind: 'file', path, line: 1 };
    const message = `${JSON.stringify(line)} is not a configured server id; use one of ${ids}`;
    d.problems.push({ severity: 'error', source, key: null, message });
    return null;
  }
  checkPeerType(d, own);
  return own;
}

/** The server line wins, as in ZooKeeper. */
function checkPeerType(d: Derivation, { id, role }: NamedServer): void {
  if (!d.settings.has('peerType') || d.settings.text('peerType') === role) return;
  const message = `server.${id} has the role ${role}, which takes precedence; make the two agree`;
  report(d, 'warning', 'peerType', message);
  noteDerived(d, 'peerType', role);
}

function checkQuorums(d: Derivation, { servers, hierarchical }: EnsembleText): void {
  const electionSize = d.settings.number(ELECTION_SIZE);
  const writeSize = d.settings.number(WRITE_SIZE);
  const voters = servers.filter(isVoter);
  const fault = new Quorums({ voters, electionSize, writeSize, hierarchical }).check();
  if (fault === null) return;
  const sized = ([WRITE_SIZE, ELECTION_SIZE] as const).find((key) => d.settings.has(key));
  const key =
    sized ?? [...d.settings.all()].find(({ name }) => /^(group|weight)\./.test(name))?.name;
  const cure = `the sum of ${ELECTION_SIZE} and ${WRITE_SIZE} must exceed the ${voters.length} voters (0 means a majority)`;
  report(d, 'error', key ?? WRITE_SIZE, hierarchical ? fault : `${fault}: ${cure}`);
}

function timing(d: Derivation): { electionTimeoutMs: number; heartbeatIntervalMs: number } {
  const electionTimeoutMs = d.settings.number(ELECTION_TIMEOUT);
  const heartbeatIntervalMs = d.settings.number(HEARTBEAT);
  if (heartbeatIntervalMs * HEARTBEATS_PER_TIMEOUT_MIN > electionTimeoutMs) {
    const key = d.settings.has(HEARTBEAT) ? HEARTBEAT : ELECTION_TIMEOUT;
    const message = `election timeout of ${electionTimeoutMs} ms is shorter than ${HEARTBEATS_PER_TIMEOUT_MIN} heartbeats of ${heartbeatIntervalMs} ms, so one lost packet could cause a failover; raise the timeout or lower the heartbeat interval`;
    report(d, 'error', key, message);
  }
  return { electionTimeoutMs, heartbeatIntervalMs };
}
