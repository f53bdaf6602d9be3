import { ProcessStatus } from '../admin/process-status.ts';
import { PeerSecurity } from '../cluster/security/peer-security.ts';
import { KeyFile } from '../cluster/transport/key-file.ts';
import type { EnsembleConfig, ServerConfig } from '../config/server-config.ts';
import { refuseExported } from '../datadir/export-fence.ts';
import { isVoter } from '../protocol/ensemble-text.ts';
import { SaslService } from '../security/sasl/service.ts';
import { refuseUnfinished } from '../storage/unfinished.ts';
import { ClientListener } from './client-listener.ts';
import { refuseMissingDirectories } from './disk/data-directory.ts';
import { usesGossip } from './gossip/meta.ts';
import type { Io } from './io.ts';
import { loopbackOnly } from './loopback-guard.ts';
import { MemberRole } from './roles/member.ts';
import { ObserverRole } from './roles/observer.ts';
import type { ServerRole } from './roles/role.ts';
import { StandaloneRole } from './roles/standalone.ts';
import { VoterDataError } from './roles/startup-checks.ts';
import { bootstrapFromOffer, type Offer } from './seed/bootstrap.ts';
import { LateWrites } from './seed/late-writes.ts';
import { completeTakeOver, findOffer } from './seed/take-over.ts';
import { type RunningServer, ServerProcess } from './server-process.ts';

export type { RunningServer };

const SHRINKING =
  'standalone configuration with the data of an ensemble: starting as a member until the voters agree to shrink to one';
const UNENCRYPTED =
  'peer traffic is not encrypted or authenticated: any host that reaches the peer ports can join; set gossip.keyFile, or require sslQuorum or quorum.auth';

/** Recovers the data directory and serves clients, in the role that the configuration selects. */
export async function startReplica(config: ServerConfig, io: Io): Promise<RunningServer> {
  try {
    return await startRole(config, io);
  } catch (error) {
    if (!(error instanceof VoterDataError) || config.join.applyServerLines === 'never') throw error;
    io.logger.warn({ server: error.voter.id }, SHRINKING);
    // Like any member it listens at the address of its server line, which the log has kept.
    return startRole(
      { ...config, ensemble: ensembleOfOne(config, error), peersOnLoopback: false },
      io,
    );
  }
}

/** Only the current voters can shrink the ensemble, so the server starts as a member. */
function ensembleOfOne(
  { join, standaloneId }: ServerConfig,
  { voter, members }: VoterDataError,
): EnsembleConfig {
  const { addresses: _, ...settings } = join;
  const servers = [{ ...voter, weight: 1, group: 0 }];
  // If all servers get the same line, they ask for the server that it names.
  const remaining = members.filter(isVoter).find(({ id }) => id === standaloneId) ?? voter;
  const desiredServers = [{ ...remaining, weight: 1, group: 0 }];
  const quorums = { hierarchical: false, electionQuorumSize: 0, writeQuorumSize: 0 };
  return { ...settings, ...quorums, serverId: voter.id, servers, desiredServers };
}

async function startRole(config: ServerConfig, baseIo: Io): Promise<RunningServer> {
  const status = new ProcessStatus(config, baseIo.clock, baseIo.process);
  const listener = new ClientListener(config, baseIo, status);
  status.tls = (service) => baseIo.security?.status(service) ?? null;
  status.securePort = () => listener.securePort;
  let io = config.peersOnLoopback ? loopbackOnly(baseIo) : baseIo;
  let role: ServerRole | undefined;
  let offer: Offer | null = null;
  let httpOpened: Promise<void> | undefined;
  const openHttp = async (): Promise<void> => {
    httpOpened ??= io.http?.open(status);
    await httpOpened;
  };
  try {
    io.onStatus?.(status);
    if (!config.dataDirAutocreate) await refuseMissingDirectories(io.disk, config);
    await refuseExported(io.disk, config.dataDir);
    await refuseUnfinished(io.disk, config.dataDir);
    if (config.sasl !== null) {
      io = { ...io, sasl: await SaslService.open(config.sasl, io.secrets, io.gssapi) };
    }
    io = withPeerSecurity(config, await withKeys(config, io));
    listener.holdsClients = config.ensemble === null;
    offer = await findOffer(config, io, { listener, openHttp });
    // A failure is reported after recovery, so that a second server on the same directory and port
    // fails on the directory lock.
    await listener.listen();
    if (io.http !== undefined) await openHttp();
    role = await openRole(config, io);
    listener.holdsClients = !role.isReplicated;
    // A member has waited for its own name to resolve, which may be the client address too.
    if (role.isReplicated) await listener.listen();
    if (offer !== null) {
      await bootstrapFromOffer(config, io, role, offer);
      await offer.stage?.discard();
      await completeTakeOver(config, io);
    }
    const lateWrites = offer === null ? null : await LateWrites.check(config, io);
    const gossips = io.datagrams !== undefined && usesGossip(config, role);
    if ((gossips || role.isReplicated) && !config.authenticatesPeers)
      io.logger.warn({}, UNENCRYPTED);
    const server = new ServerProcess(
      { ...config, ensemble: role.config },
      io,
      role,
      status,
      listener,
    );
    await server.start(offer?.state ?? undefined);
    io.audit?.start();
    if (lateWrites !== null) {
      status.lateWrites = lateWrites;
      lateWrites.start();
      void server.done.then(() => lateWrites.stop());
    }
    return server;
  } catch (error) {
    status.stop();
    await Promise.all([listener.close(), role?.close(), io.http?.close()]);
    io.keyFile?.stop();
    io.peerSecurity?.stop();
    await offer?.stage?.discard();
    throw error;
  }
}

async function withKeys(config: ServerConfig, io: Io): Promise<Io> {
  const path = config.keyFile;
  if (path === null) return io;
  const keyFile = new KeyFile({ ...io, path });
  await keyFile.begin();
  return { ...io, keyFile };
}

function withPeerSecurity(config: ServerConfig, io: Io): Io {
  if (config.quorumTls === null && config.quorumAuth === null) return io;
  const { security, ciphers } = io;
  if (security === undefined || ciphers === undefined) {
    throw new Error('quorum TLS and SASL are not available in this process');
  }
  return { ...io, peerSecurity: new PeerSecurity(config, { ...io, security, ciphers }) };
}

async function openRole({ ensemble, join, dataDir }: ServerConfig, io: Io): Promise<ServerRole> {
  if (ensemble !== null) return MemberRole.open(io, ensemble, dataDir);
  return (await ObserverRole.open(io, join, dataDir)) ?? new StandaloneRole(io, dataDir);
}
