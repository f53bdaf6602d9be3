/*
 * Stop-signs, and the replacement of a disk.
 *
 * Server 3 replaces voter 2 through one stop-sign. That is also how a voter gets a new disk: the
 * empty disk has a new identity, and so is another server. Server 2 may keep running, as the old
 * volume would if it came back. The rules for stop-signs are in paxos.pml.
 */

#define SERVERS 4
/* Server 3 starts when the stop-sign has been proposed. */
#define inContact(a, b) (b != 3 || stopSignIn(s[a].log) > 0)
/* A fetch matters here because it puts a configuration in force without a leader. */
#define mayFetch(x, source) (s[x].config < s[source].config)
#include "paxos.pml"

bool isWiped;

/* Rule NEW_IDENTITY (planEntrance, OutLink.receive): an empty disk has a new identity, under which
   it neither enters as the old voter nor is accepted by its peers. So server 2 merely falls silent.
   Without the rule it votes, and has forgotten everything. */
inline wipe(x) {
  d_step {
    hasBegun && !isWiped ->
    printf("wipe %d\n", x);
    isWiped = true;
    stepDown(x);
    s[x].log = 0; s[x].last = 0; s[x].decided = 0; s[x].promised = 0; s[x].accepted = 0; s[x].config = 0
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
  :: reconfigure(A)
#ifdef WITHOUT_NEW_IDENTITY
  :: wipe(2)
#endif
  od
}
