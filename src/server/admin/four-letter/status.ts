import { answersCommands, hasReason, lacksDiskSpace } from '../../health/service-state.ts';
import type { WordResponse } from '../../port/accept/handshake.ts';
import type { Connection } from '../../port/connection.ts';
import type { ServerContext } from '../../port/context.ts';
import { nodeCount, outstandingRequests } from '../metrics/figures.ts';
import type { ProcessStatus } from '../process-status.ts';
import { connectionLines } from './connections.ts';
import { decimal, zxidHex } from './format.ts';

/** `srvr`. */
export function serverText(status: ProcessStatus, connection: Connection): string {
  return versionLines(status) + serverLines(status, connection.context);
}

/** `stat`. */
export function* statusText(status: ProcessStatus, connection: Connection): WordResponse {
  yield `${versionLines(status)}Clients:\n`;
  yield* connectionLines(connection, true);
  yield serverLines(status, connection.context);
}

function versionLines(status: ProcessStatus): string {
  const version = `Zookeeper version: ${status.version}\n`;
  if (status.mode() !== 'read-only') return version;
  return `${version}READ-ONLY mode; serving only read-only clients\n`;
}

function serverLines(status: ProcessStatus, context: ServerContext): string {
  const { traffic, connections, state, replica } = context;
  const { latencyMsMin: min, latencyMsMax: max } = traffic;
  const mode = status.mode();
  const lines = [
    `Latency min/avg/max: ${Math.floor(min)}/${decimal(traffic.latencyMsMean)}/${Math.floor(max)}`,
    `Received: ${traffic.packetsReceived}`,
    `Sent: ${traffic.packetsSent}`,
    `Connections: ${connections.size}`,
    `Outstanding: ${outstandingRequests(context)}`,
    `Zxid: ${zxidHex(state.zxid)}`,
    `Mode: ${mode}`,
    `Node count: ${nodeCount(context)}`,
  ];
  if (mode === 'leader') {
    const sizes = replica.stats.batchBytes;
    const told = sizes.count === 0 ? '-1/-1/-1' : `${sizes.last}/${sizes.min}/${sizes.max}`;
    lines.push(`Proposal sizes last/min/max: ${told}`);
  }
  return `${lines.join('\n')}\n`;
}

/** `srst`. */
export function resetServer(
  status: ProcessStatus,
  connection: Pick<Connection, 'context'>,
): string {
  const { traffic, counters, replica } = connection.context;
  traffic.reset();
  counters.reset();
  replica.stats.reset();
  for (const told of replica.watches.told) told.reset();
  const { snapshotMs, snapshotLoadMs, replayedCommands, replayMs, loadMs } = status.storage;
  for (const summary of [snapshotMs, snapshotLoadMs, replayedCommands, replayMs, loadMs]) {
    summary.reset();
  }
  status.loopDelay?.reset();
  return 'Server stats reset.\n';
}

/** `isro`. Clients use it to look for a better server, and with a full tree there is none. */
export function readOnlyText(status: ProcessStatus): string {
  const service = status.service();
  if (!answersCommands(service)) return 'null';
  return hasReason(service, 'read-only') || lacksDiskSpace(service) ? 'ro' : 'rw';
}
