/*
 * The repair of a corrupt voter.
 *
 * Three voters. Voter 0 may lose any suffix of its log, once or repeatedly, and notices that when
 * it starts. Its ballots are stored elsewhere and survive. One copy of a leader's log may stay in
 * the network for any time.
 */

#define V 0
#define mayFetch(x, source) (x == V)
#define FIRST_LEADERS 2

bool isCorrupt;

/* The log that is still in the network, for voter 0. */
int lateLog;
byte lateLast, lateBallot;

/* Rule CORRUPT_HAS_NO_VOTE (PaxosState.isLogVoid): a corrupt voter neither promises nor leads. */
#ifndef WITHOUT_CORRUPT_HAS_NO_VOTE
#define countsInElection(x) (x != V || !isCorrupt)
#endif

/* Rule NEW_BALLOT_REPAIRS (Acceptor.onAcceptSync): only the log of a ballot that the voter has not
   accepted before repairs it. A log of the same ballot may be older than the lost entries. */
#ifdef WITHOUT_NEW_BALLOT_REPAIRS
#define repairs(ballot) true
#else
#define repairs(ballot) ((ballot) != corruptUnder)
#endif
byte corruptUnder;

#define afterSend(f, l) noteRepair(f == V && repairs(s[l].promised))

#include "paxos.pml"

inline noteRepair(isRepaired) {
  if
  :: isRepaired -> isCorrupt = false; corruptUnder = 0
  :: else
  fi
}

inline corrupt(length) {
  d_step {
    length < s[V].last ->
    printf("corrupt %d %d\n", V, length);
    stepDown(V);
    s[V].log = prefix(s[V].log, length); s[V].last = length; s[V].decided = min(s[V].decided, length);
    isCorrupt = true; corruptUnder = s[V].accepted
  }
}

inline delayLog(l) {
  d_step {
    l != V && hears(V, l) && !follows(V, l) && lateBallot == 0 ->
    printf("delay %d %d\n", l, V);
    lateLog = s[l].log; lateLast = s[l].last; lateBallot = s[l].promised
  }
}

inline deliverLateLog() {
  d_step {
    lateBallot > 0 && lateBallot >= s[V].promised && fits(V, lateLog, lateLast) &&
    (lateBallot != s[V].accepted || (isCorrupt && repairs(lateBallot))) ->
    printf("deliver %d\n", V);
    adopt(V, lateBallot, lateLog, lateLast);
    noteRepair(true)
  }
}

active [PAIRS] proctype pair() {
  PAIR;
end:
  do
  PAIR_STEPS
  od
}

active [SERVERS] proctype server() {
  SERVER;
end:
  do
  SERVER_STEPS
  :: delayLog(A)
  od
}

active proctype faults() {
end:
  do
  :: corrupt(0) :: corrupt(1) :: corrupt(2) :: corrupt(3) :: deliverLateLog()
  od
}
