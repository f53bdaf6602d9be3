/*
 * A rollback to the time before a reconfiguration.
 *
 * The rules and assumptions are those of rollback.pml. Server 3 replaces voter 2. To keep the model
 * small, the volume is copied at the beginning, the first entry is the stop-sign, and the volume is
 * restored after the new configuration has decided an entry. Until then there is one election, in
 * the new configuration. Afterwards voter 0 meets its witness at once, and does not restart again.
 */

#define SERVERS 4
#define OWN_PROCESSES
#define mayFetch(x, source) (s[x].config < s[source].config)
#define isInFirstRound(x) (roundOf(s[x].promised) <= 1)
#define mayCampaign(c) (volume == restored || \
  (s[c].config == 1 && isInFirstRound(0) && isInFirstRound(1) && isInFirstRound(3)))
#include "rollback.pml"

active [PAIRS] proctype pair() {
  PAIR;
end:
  do
  PAIR_STEPS
  :: electByAll(A, B, third)
  od
}

active [SERVERS] proctype server() {
  SERVER;
end:
  do
  :: atomic { !hasBegun && A < 3 -> begin(A); copyVolume(); reconfigure(A) }
  :: propose(A) :: report(A)
  :: atomic { volume == copied && historyLength > 1 && knowsMore[A] -> restoreVolume(A); welcome(A) }
  od
}
