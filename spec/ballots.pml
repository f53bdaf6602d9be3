/*
 * Whole-log ballots, and the followers' count of the leader's vote.
 *
 * Three voters. A leader sends entries before they are on its own disk, and any server may crash
 * at any time.
 */

#define FIRST_LEADERS 1
#include "paxos.pml"

/* The leader appends an entry, and its disk write is still in flight. */
inline write(l) {
  d_step { mayPropose(l) -> printf("write %d\n", l); append(l, 0); s[l].unsynced++ }
}

/* Paxos.written */
inline flush(x) {
  d_step { s[x].unsynced > 0 -> printf("flush %d\n", x); s[x].unsynced = 0 }
}

/* A crash loses the writes in flight. */
inline restart(x) {
  d_step {
    s[x].leads ->
    printf("restart %d\n", x);
    stepDown(x);
    s[x].last = durable(x); s[x].log = prefix(s[x].log, s[x].last); s[x].unsynced = 0;
    s[x].decided = min(s[x].decided, s[x].last)
  }
}

/* Rule DURABLE_VOTE (Leader.ownVote): the leader sends its vote only for entries on its disk. */
#ifdef WITHOUT_DURABLE_VOTE
#define ownVote(l) s[l].last
#else
#define ownVote(l) durable(l)
#endif

/* Acceptor.count: the follower counts the leader's vote and its own, before the leader knows. */
inline count(l, f) {
  d_step {
    votesFor(f, l) && min(s[f].last, ownVote(l)) > s[f].decided ->
    printf("count %d %d\n", l, f);
    s[l].told = max(s[l].told, min(s[f].last, ownVote(l)));
    learn(f, min(s[f].last, ownVote(l)))
  }
}

/* Leader.decide: the two followers are a quorum without the leader's disk. */
inline ackBoth(l, f, g) {
  d_step {
    votesFor(f, l) && votesFor(g, l) && min(s[f].last, s[g].last) > s[l].decided ->
    printf("ack %d %d %d\n", l, f, g);
    learn(l, min(s[f].last, s[g].last))
  }
}

/* Rule WHOLE_LOG (Acceptor.onAcceptSync): the first chunk of a new leader's log changes nothing
   until the last one has arrived. */
inline sendFirstChunk(l, f) {
  d_step {
    hears(f, l) && !follows(f, l) && fits(f, s[l].log, s[l].last) &&
    s[f].decided <= s[l].decided && s[f].decided + 1 < s[l].last ->
    printf("chunk %d %d\n", l, f);
#ifdef WITHOUT_WHOLE_LOG
    adopt(f, s[l].promised, s[l].log, s[f].decided + 1)
#endif
  }
}

active [PAIRS] proctype pair() {
  PAIR;
end:
  do
  PAIR_STEPS
  :: count(A, B) :: ackBoth(A, B, 3 - A - B) :: sendFirstChunk(A, B)
  od
}

active [SERVERS] proctype server() {
  SERVER;
end:
  do
  SERVER_STEPS
  :: write(A) :: flush(A) :: restart(A)
  od
}
