import { printable } from '../../../common/base/printable.ts';
import type { ServerContext } from '../../port/context.ts';
import { pathsOf } from '../../storage/files.ts';
import type { EnsembleStatus } from '../ensemble-status.ts';
import type { ProcessStatus } from '../process-status.ts';

/** The only one that ZooKeeper still has. Tools read it, although Quoll has its own. */
const ELECTION_ALGORITHM = 3;

/** `conf`. Like ZooKeeper's, the directories are those that hold the files. */
export function configurationText(status: ProcessStatus): string {
  const { config } = status;
  return [
    `clientPort=${status.clientPort}`,
    `secureClientPort=${status.securePort}`,
    `dataDir=${pathsOf(config.dataDir).own}`,
    `dataDirSize=${status.diskUsage.dataDir.bytes}`,
    `dataLogDir=${pathsOf(config.dataLogDir).own}`,
    `dataLogSize=${status.diskUsage.logDir.bytes}`,
    `tickTime=${config.tickTimeMs}`,
    `maxClientCnxns=${config.maxClientCnxns}`,
    `minSessionTimeout=${config.minSessionTimeoutMs}`,
    `maxSessionTimeout=${config.maxSessionTimeoutMs}`,
    `clientPortListenBacklog=${config.listenBacklog ?? -1}`,
    `serverId=${status.serverId}`,
    ...(status.ensemble === null ? [''] : ensembleLines(status.ensemble)),
  ].join('\n');
}

/** ZooKeeper ends with the version, and without a last end of line. */
function ensembleLines(ensemble: EnsembleStatus): string[] {
  const { serverId, servers, initLimitTicks, syncLimitTicks } = ensemble.config;
  const addresses = servers.find(({ id }) => id === serverId)?.addresses ?? [];
  return [
    `initLimit=${initLimitTicks}`,
    `syncLimit=${syncLimitTicks}`,
    `electionAlg=${ELECTION_ALGORITHM}`,
    `electionPort=${addresses.map(({ electionPort }) => electionPort).join('|')}`,
    `quorumPort=${addresses.map(({ quorumPort }) => quorumPort).join('|')}`,
    `peerType=${ensemble.isObserver() ? 1 : 0}`,
    'membership: ',
    ...ensemble.membershipText().split('\n').map(printable),
  ];
}

/** `envi`. */
export function environmentText(status: ProcessStatus): string {
  const entries = [['zookeeper.version', status.version], ...status.process.environment()];
  return `Environment:\n${entries.map(([key, value]) => `${key}=${value}\n`).join('')}`;
}

/** `dirs`. */
export function directoriesText(status: ProcessStatus): string {
  return `datadir_size: ${status.diskUsage.dataDir.bytes}\nlogdir_size: ${status.diskUsage.logDir.bytes}\n`;
}

/** `hash`: a digest is a signed 64-bit number. */
export function digestsText(context: ServerContext): string {
  let text = '';
  context.replica.digestPoints.forEach((zxid, high, low) => {
    const digest = BigInt.asIntN(64, (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0));
    text += `${zxid.toString(16)}: ${digest}\n`;
  });
  return text;
}
