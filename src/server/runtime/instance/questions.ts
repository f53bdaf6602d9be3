import type { EnsembleActivity } from '../../admin/activity/activity.ts';
import type { ClientActivityRpc } from '../../admin/activity/poll.ts';
import { findConnected } from '../../admin/connected-sessions.ts';
import { answerLookups, SessionLookup } from '../../cluster/session-lookup.ts';
import { asJson, PeerQuestions, takeJson } from '../../cluster/transport/questions.ts';
import type { ServerContext } from '../../port/context.ts';
import { PeerStatusPoll } from './peer-status-poll.ts';
import type { MemberPeers, Peering } from './peering.ts';
import type { ReplicaCoreOptions } from './replica-core.ts';

/** What an instance asks its peers for the console and the commands, and answers in turn. */
export interface InstanceQuestions {
  readonly lookup: SessionLookup;
  readonly rpc: ClientActivityRpc;
  readonly peerStatusPoll: PeerStatusPoll;
  /** Starts answering. Returns the function that ends both asking and answering. */
  start(activity: EnsembleActivity): () => void;
}

export function createQuestions(
  { self, io: { clock }, storage, status }: ReplicaCoreOptions,
  { replica, connections }: ServerContext,
  peering: Peering,
  member: MemberPeers | null,
): InstanceQuestions {
  const role = { serverId: self.serverId, isDynamic: member === null };
  const questions = new PeerQuestions(peering.endpoint, clock, storage.identity.clusterId);
  const others = () => peering.others();
  const quorum = () => replica.paxos.status.configuration.quorums;
  const peerStatusPoll = new PeerStatusPoll({ role, clock, questions, status, quorum, others });
  return {
    lookup: new SessionLookup(questions, others),
    rpc: {
      members: () => others().map(({ serverId }) => serverId),
      askable: member && {
        addressOf: (serverId) => member.peers.welcomeOf(serverId)?.address,
        observers: () => member.observers.identities,
      },
      ask: (serverId, at, question) =>
        questions.ask('clients', serverId, at, takeJson, asJson(question)),
    },
    peerStatusPoll,
    start: (activity) => {
      answerLookups(questions, (ids) => findConnected(connections, ids));
      questions.answer('clients', (request, from) =>
        activity.reply(Object(takeJson(request)), from).then(asJson),
      );
      questions.answer('voterReport', () => asJson(peerStatusPoll.ownReport()));
      return () => questions.stop();
    },
  };
}
