// The differences from ZooKeeper that are no faults. Each has a row with its reason, under the same
// title, in docs/reference/compatibility.md.
import { median } from '../lib/stats.mjs';

/** The goals are 5 s for sessions of 30 s, and 3 s for sessions of 18 s. */
const OUTAGE_SHARE = 1 / 6;

/** Enough for TCP to send a dropped reply again twice. */
const RESENT_READ_MS_MAX = 1_000;

/** A Java client waits up to 1 s before each attempt, and 1 s more after it has tried all servers. */
const RECONNECT_MS_MAX = 2_000;

/** A full garbage collection of a small heap takes up to 50 ms of CPU time, here at 10 % of a core. */
const COLLECTION_MS_MAX = 500;

const isDisconnection = ({ record }) => ['disconnections', 'lostLeaderships'].includes(record);
export const isZooKeeper = (build) => build.startsWith('zookeeper');

const lacksLeader = ({ step, isFaulty }) =>
  step.lacksLeader === 'all' || (step.lacksLeader === 'faulty' && isFaulty);

const isBeyondGoals = ({ step, sessionSeconds }) =>
  step.outageSeconds > sessionSeconds * OUTAGE_SHARE;

const isWriteGapUntilReconnected = (difference) =>
  difference.record === 'writeGapMs' &&
  median(difference.ours) <= Math.max(...difference.theirs) + RECONNECT_MS_MAX;

const outlastsSessionEverywhere = ({ step, sessionSeconds }) =>
  step.outageSeconds > sessionSeconds &&
  step.actions.some(([action, routes]) => action === 'cut' && routes === 'servers');

/** The server must make its clients move before a Java client's own read timeout would. */
const isWriteGapUntilMoved = ({ record, ours, sessionSeconds }) =>
  record === 'writeGapMs' && median(ours) < (sessionSeconds * 1_000 * 2) / 3;

const isOneCollection = ({ scenario, record, ours, theirs }) =>
  scenario.startsWith('all-quota') &&
  ['readMs', 'writeGapMs'].includes(record) &&
  median(ours) <= Math.max(...theirs) + COLLECTION_MS_MAX;

const isOnLaggingFollower = (difference) =>
  difference.scenario.startsWith('follower-lag') && difference.isFaulty;

/** Each function takes a difference of `faults.mjs`. */
export const ACCEPTED = {
  'Reads without a leader': (difference) =>
    difference.record === 'readMs' && lacksLeader(difference),
  'Disconnections in a long outage': (difference) =>
    (isDisconnection(difference) || isWriteGapUntilReconnected(difference)) &&
    lacksLeader(difference) &&
    isBeyondGoals(difference),
  'Sessions shorter than an outage between all servers': (difference) =>
    difference.record === 'expired' && outlastsSessionEverywhere(difference),
  'Clients of a leader with heavy packet loss': (difference) =>
    (isDisconnection(difference) || isWriteGapUntilMoved(difference)) &&
    difference.scenario === 'leader-loss' &&
    difference.isFaulty,
  'Writers on a lagging follower': (difference) =>
    difference.record === 'writeGapMs' && isOnLaggingFollower(difference),
  'Clients of a follower that lags by more than `syncLimit`': (difference) =>
    (isDisconnection(difference) || difference.record === 'readMs') &&
    isOnLaggingFollower(difference) &&
    difference.scenario === 'follower-lag-16',
  'Garbage collection with very little CPU time': (difference) =>
    isOneCollection(difference) ||
    ((isDisconnection(difference) || ['readMs', 'writeGapMs'].includes(difference.record)) &&
      ['all-cpu', 'all-cpu-tls'].includes(difference.scenario)),
  'Reads on a saturated link': (difference) =>
    difference.record === 'readMs' &&
    difference.scenario.startsWith('all-bandwidth') &&
    median(difference.ours) < RESENT_READ_MS_MAX,
};

export function acceptedAs(difference) {
  if (!isZooKeeper(difference.build)) return undefined;
  return Object.keys(ACCEPTED).find((title) => ACCEPTED[title](difference));
}
