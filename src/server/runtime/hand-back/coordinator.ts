/** What the member that has the command asks of the others, until all replicas are stopped. */
import { type Clock, sleep } from '../../../common/io/clock.ts';
import { asJson, takeJson } from '../../cluster/transport/questions.ts';
import {
  type Consent,
  type HandBackChoices,
  isConsent,
  isMachineCheck,
  type Readiness,
  type Request,
  type Run,
  validated,
} from './messages.ts';
import { assessReadiness, silenceObstacle } from './readiness.ts';
import type { ServingMember } from './serving-member.ts';

/** A hold ends by itself, in case this member fails. It must outlast the three rounds of `stop`. */
const HOLD_MS_MIN = 2_000;
const HOLD_ROUNDS = 6;
const LEVELLING_MS_MAX = 1_000;
const LEVELLING_ROUNDS_MIN = 3;
const LEVELLING_PAUSE_MS = 5;

export async function checkMembers(
  self: ServingMember,
  choices: HandBackChoices,
): Promise<Omit<Readiness, 'survey'>> {
  const { replica, peers, serverId: ownId } = self.running;
  const { id: configurationId, quorums } = replica.paxos.status.configuration;
  const { policy } = replica.state;
  const membership = peers === null ? null : replica.state.membership;
  const members = membership?.members.map(({ id, addresses }) => ({
    serverId: id,
    host: addresses[0]?.host ?? '',
  })) ?? [{ serverId: ownId, host: '' }];
  const asked = new Set([ownId]);
  for (const { serverId } of members) if (!choices.down.includes(serverId)) asked.add(serverId);
  const check = async (id: number) =>
    [id, await ask(self, id, { ask: 'check' }, isMachineCheck)] as const;
  const checks = new Map(await Promise.all([...asked].map(check)));
  const hasPolicy = policy !== null;
  const found = assessReadiness({
    ...choices,
    configurationId,
    quorums,
    members,
    checks,
    hasPolicy,
  });
  if (members.some(({ serverId }) => serverId === ownId)) return found;
  const obstacle = 'this server is not a member; run the command on one';
  return { ...found, isReady: false, obstacles: [obstacle, ...found.obstacles] };
}

/**
 * Levels the logs, and stops the participants. Returns why that has failed, in which case this
 * member has not stopped, so no participant can commit. `roundMs` is how long the check has taken.
 */
export async function stopMembers(
  self: ServingMember,
  run: Run,
  clock: Clock,
  roundMs: number,
): Promise<string | null> {
  const holdMs = Math.round(HOLD_MS_MIN + HOLD_ROUNDS * roundMs);
  const failure = (await level(self, run, clock, holdMs)) ?? (await stopInOrder(self, run));
  if (failure !== null) void askAll(self, run.participants, { ask: 'hold', run, holdMs: 0 });
  return failure;
}

async function level(
  self: ServingMember,
  run: Run,
  clock: Clock,
  holdMs: number,
): Promise<string | null> {
  const untilMs = clock.monotonicMs() + LEVELLING_MS_MAX;
  for (let round = 0; round < LEVELLING_ROUNDS_MIN || clock.monotonicMs() < untilMs; round++) {
    const answers = await askAll(self, run.participants, { ask: 'hold', run, holdMs });
    if (typeof answers === 'string') return answers;
    if (new Set(answers.map(({ logEnd }) => logEnd)).size === 1) return null;
    await sleep(clock, LEVELLING_PAUSE_MS);
  }
  return 'the logs did not become level, because a member lags or the leader is changing';
}

/**
 * Followers that lost their leader would elect another, whose first entry only some of them would
 * get. This member is last, because its peers take these requests only from a connected member.
 */
async function stopInOrder(self: ServingMember, run: Run): Promise<string | null> {
  const { replica, serverId } = self.running;
  const { leaderId } = replica.paxos.status;
  const others = run.participants.filter((id) => id !== serverId);
  const followers = others.filter((id) => id !== leaderId);
  for (const ids of [followers, others.filter((id) => id === leaderId), [serverId]]) {
    const answers = await askAll(self, ids, { ask: 'stop', run });
    if (typeof answers === 'string') return answers;
  }
  return null;
}

/** A string is the first refusal. */
async function askAll(
  self: ServingMember,
  ids: readonly number[],
  request: Request,
): Promise<Consent[] | string> {
  const answers = await Promise.all(ids.map((id) => ask(self, id, request, isConsent)));
  const consents: Consent[] = [];
  for (const [at, answer] of answers.entries()) {
    if (typeof answer === 'string') return `server ${ids[at]}: ${answer}`;
    if (answer.refusal !== null) return `server ${ids[at]}: ${answer.refusal}`;
    consents.push(answer);
  }
  return consents;
}

/** A string says why there is no answer. */
async function ask<T extends object>(
  self: ServingMember,
  serverId: number,
  request: Request,
  isAnswer: (value: unknown) => value is T,
): Promise<T | string> {
  const { peers, serverId: ownId } = self.running;
  if (serverId === ownId || peers === null) return validated(await self.answer(request), isAnswer);
  if (!peers.canHandBack(serverId))
    return 'runs version 0.11.0, which cannot hand back; upgrade it';
  const answer = await peers.questions.ask(
    'handBack',
    serverId,
    peers.addressOf(serverId) ?? null,
    (reply) => validated(takeJson(reply), isAnswer),
    asJson(request),
  );
  if (answer.kind === 'reply') return answer.reply;
  return answer.kind === 'refused' ? `refuses: ${answer.reason}` : silenceObstacle(serverId);
}
