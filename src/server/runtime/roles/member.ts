import { hasWildcard } from '../../../common/protocol/server-line.ts';
import { initialNotes } from '../../cluster/admission/initial-notes.ts';
import { PeerNotesStore } from '../../cluster/admission/peer-notes-store.ts';
import { StartupWatermarks } from '../../cluster/admission/startup-watermarks.ts';
import { boundTo } from '../../cluster/admission/used-addresses.ts';
import { conversionCommandOf, membershipIn } from '../../cluster/bootstrap/genesis.ts';
import type { GossipAgent } from '../../cluster/gossip/agent.ts';
import { type GossipRole, memberEndpoint } from '../../cluster/gossip/meta.ts';
import { loadServerLines, logVoterMismatch } from '../../cluster/reconfig/load-server-lines.ts';
import { LocalConfigUpdater } from '../../cluster/reconfig/local-config-updater.ts';
import { type Publication, PublishedAddress } from '../../cluster/reconfig/published-address.ts';
import { RESTARTING } from '../../cluster/start-over.ts';
import { NonMemberIdentities } from '../../cluster/transport/non-members.ts';
import { bootstrapText, serversInFiles } from '../../cluster/voters.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import { setAside, UNUSED } from '../../datadir/set-aside.ts';
import type { RecoveredData, ServerIdentity } from '../disk/data-directory.ts';
import { memoryOf } from '../endpoint/endpoint.ts';
import { isOnLoopback } from '../endpoint/quorum-port.ts';
import type { ReplicaCore } from '../instance/replica-core.ts';
import { seedMember } from '../seed/bootstrap.ts';
import { isIncomplete } from '../startup/history.ts';
import type { Lifetime, Outcome } from '../startup/lifetime.ts';
import { genesisOf, persistBootstrap } from './bootstrap.ts';
import { convertStandaloneData } from './conversion.ts';
import { fetchFirstSnapshot } from './first-snapshot.ts';
import type { MemberPort, RecoveredMember } from './member-parts.ts';
import { MemberPeering } from './member-peering.ts';
import { openMemberPort } from './member-port.ts';
import { answerNewcomers } from './newcomers.ts';

const SETTING_ASIDE =
  'this server has run standalone without any client: setting its files aside, and starting empty';

/** Runs a server that a server line names, whether it votes or observes. */
export async function runMember(life: Lifetime, ensemble: EnsembleConfig): Promise<Outcome> {
  const { config, io, process } = life;
  await life.openSourceAndPorts();
  const { port, bootstrap } = await openMemberPort(life, ensemble);
  // It has waited for its own name to resolve, which may be the client address too.
  await process.listener.listen();
  process.listener.announce();
  if (life.offer !== null) await seedMember(config, io, bootstrap, life.offer);
  await life.finishSeed();
  life.warnIfUnencrypted(!isOnLoopback(ensemble));

  if (!life.found.isFormatted) life.enter('bootstrapping');
  const found = life.found.isFormatted ? null : await bootstrap.discover(null);
  let { plan, storage, recovered } = await life.recover(selfOf(port), found?.clusterId ?? null);
  if (plan.kind === 'set-aside') {
    io.logger.info({ dataDir: config.dataDir }, SETTING_ASIDE);
    return { next: config, change: () => setAside(io, config, { reason: UNUSED }) };
  }
  const { clusterId } = storage.identity;
  port.lineage.belongsTo(clusterId, recovered.state);
  if (plan.kind === 'convert') {
    const converted = await convertStandaloneData(life, port, { storage, recovered }, plan.needs);
    if ('change' in converted) {
      io.logger.warn({ reason: converted.reason }, RESTARTING);
      return { next: config, change: converted.change };
    }
    recovered = converted;
  }
  const peerNotes = await loadNotes(life, ensemble, { storage, recovered });
  port.lineage.belongsTo(clusterId, recovered.state, peerNotes);
  const lines = life.found.inheritedLines;
  const serverLines = await loadServerLines(io.disk, config.dataDir, ensemble, recovered, lines);
  if (plan.kind === 'bootstrap') {
    const result = found ?? (await bootstrap.discover(clusterId));
    recovered = await persistBootstrap(storage, recovered, result);
    peerNotes.used = boundTo(peerNotes.used, bootstrap.joined);
    await fetchFirstSnapshot(port, io, storage, recovered);
  }
  const isNew = bootstrap.hasNegotiated || recovered.state.membership === null;
  logVoterMismatch(io.logger, ensemble, recovered);
  if (storage.snapshots.newestSlot > recovered.applied.slot) {
    // That first snapshot has been installed.
    await life.directory.close();
    ({ storage, recovered } = await life.directory.recover(selfOf(port), null));
  }
  await life.prepareToServe(storage);
  const genesis = await genesisOf(storage);

  const member: RecoveredMember = {
    ...port,
    peerNotes,
    serverLines,
    logPin: process.logPin,
    startState: new StartupWatermarks(peerNotes, life.carried?.member?.startCheck),
    nonMembers: new NonMemberIdentities(),
    firstMembership: genesis && membershipIn(genesis),
  };
  const membership = () => recovered.state.membership;
  io.peerSecurity?.follow({ membership, trustsLog: () => peerNotes.trustsLog });
  answerNewcomers(member, { clusterId, genesis, membership, handoff: () => bootstrap.handoff });
  return serveMember(life, member, { storage, recovered }, isNew);
}

/** Builds the replica, connects it to its peers, and serves. See `Publication.isNew`. */
async function serveMember(
  life: Lifetime,
  member: RecoveredMember,
  { storage, recovered }: RecoveredData,
  isNew: boolean,
): Promise<Outcome> {
  const { io, scope, restarts, found } = life;
  const { config, lineage, peerNotes } = member;
  const carried = life.carried?.member;
  const publication = carried?.publication ?? { line: null, stored: found.publishedLine, isNew };
  const published = new PublishedAddress(io, member, life.config.dataDir, publication, scope);
  const local = new LocalConfigUpdater(io, member, published, peerNotes, scope, carried?.placement);
  const core = life.createReplica(config, {
    self: selfOf(member),
    storage,
    recovered,
    turn: member.peerIo.turn,
    isIncomplete: isIncomplete(recovered),
    conversionCommand: conversionCommandOf(member, storage.identity.clusterId),
    beforeSnapshot: () => peerNotes.flush(),
  });
  const peering = new MemberPeering({
    ...restarts,
    core,
    role: member,
    gossipRole: gossipRoleOf(member, local, publication),
    onArchived: (name) => life.instance?.archiver?.onAnnounced(name),
  });
  await life.serve(core, { ...peering.sharing, peering, member: peering, lineage });
  const { replica, timers } = core;
  const { startOver } = restarts;
  const mayHaveGrown = config.mayHaveGrown === true && member.firstMembership !== null;
  lineage.attach({ replica, storage, peering, startOver, mayHaveGrown }, timers);
  followMembership(core, local, peering.sharing.gossip);
  return {
    carry: () => ({
      ...memoryOf(member),
      member: {
        waitedMs: member.startWait.spentMs,
        startCheck: member.startState.check,
        lineage: lineage.memory,
        placement: local.placement,
        publication,
      },
    }),
  };
}

function selfOf({ serverId, identity, initialConfiguration }: MemberPort): ServerIdentity {
  return { kind: 'member', serverId, replicaId: identity, configuration: initialConfiguration };
}

async function loadNotes(
  life: Lifetime,
  ensemble: EnsembleConfig,
  { storage, recovered }: RecoveredData,
): Promise<PeerNotesStore> {
  const { disk, checksums, clock, logger } = life.io;
  const { peerNotes, inheritedLines } = life.found;
  const { membership } = recovered.state;
  // Stored by 0.1.0: a directory without notes, for which the inherited lines stand in.
  const hasSameLines = inheritedLines === bootstrapText(ensemble);
  const hasChanged = (membership?.number ?? 1) > 1;
  const notes = initialNotes(peerNotes, checksums, {
    clusterId: storage.identity.clusterId,
    serverId: ensemble.serverId,
    isEmpty: membership === null,
    files: serversInFiles(ensemble),
    logged: membership?.members ?? [],
    hasSameLines,
    wasReconfigured: hasChanged && (hasSameLines || inheritedLines === null),
  });
  const { dataDir } = life.config;
  const store = new PeerNotesStore({ disk, checksums, clock, logger, dataDir }, notes);
  store.noteReplay(recovered);
  // After a failed write, only another process may touch the directory.
  life.scope.add(() => life.instance?.failure == null && store.flush());
  // Before the inherited lines are rewritten: a start without notes would call them unchanged.
  if (peerNotes === null && !hasSameLines) await store.flush();
  return store;
}

function gossipRoleOf(
  { serverId, servers, config, peerNotes }: RecoveredMember,
  local: LocalConfigUpdater,
  publication: Publication,
): GossipRole {
  return {
    serverId,
    servers,
    isDynamic: false,
    get trustsLog() {
      return peerNotes.trustsLog;
    },
    // A copy must not advertise the address of its source.
    get publishedLine() {
      return peerNotes.trustsLog ? publication.line : null;
    },
    gossipEndpoint: async (_, findHost) => {
      const { bound } = local;
      const advertised = hasWildcard(bound) && servers.length > 1 ? await findHost() : undefined;
      return memberEndpoint({ ...config, servers: [bound] }, advertised);
    },
  };
}

function followMembership(
  core: ReplicaCore,
  local: LocalConfigUpdater,
  gossip: GossipAgent | null,
): void {
  const { listener, recovered } = core.options;
  const follow = (): void => {
    const { membership } = recovered.state;
    // It skips the outdated configurations that a new server replays while it catches up.
    const isCurrent = (membership?.number ?? 0) >= recovered.hardState.configuration.id;
    local.follow(isCurrent ? membership : null, listener, () => void gossip?.rebind());
  };
  core.onMembership(follow);
  follow();
}
