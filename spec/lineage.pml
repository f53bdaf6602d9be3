/*
 * Lineage: what an ensemble does when it meets a relative.
 *
 * The first part has three voters of an old ensemble, and the successor that `quoll recover` or
 * `quoll restore` has made from it. The successor is one unit, and Paxos is reduced to "a quorum
 * elects a leader" and "a write reaches a quorum". The second part has two siblings. Each run
 * checks one of the parts, with at most EVENTS events of the environment.
 *
 * Time is reduced to order. A server's step is enabled only while it would change something, so
 * Spin's `timeout` means that all servers have read each other and all timers have run out. The
 * properties about outages are checked in those states.
 *
 * Not modelled: clones, holds that a member passes on, the sole voter that a quorum dials, and the
 * successor's own writes. The running old voters always reach each other and resolve names alike.
 * A server reads a summary and acts on it in one step, except when it sets its data aside.
 *
 * Assumption ONE_STALE_RECORD: while the old ensemble has no leader, stale DNS records lead between
 * it and a copy in only one direction within ten seconds. Both directions look like a successor
 * whose file spells the same addresses in another way. No old voter gives way to such a successor
 * in this model.
 *
 * -DOFF=NAME switches one rule off. Each then fails, as the comment at the rule says. Each step
 * prints itself, and src/sim/model replays the printed steps on the real code.
 */

#ifndef EVENTS
#define EVENTS 6
#endif
#ifndef SIBLINGS
#define SIBLINGS 1  /* 0 leaves the second part out */
#endif
#ifndef OFF
#define OFF 0
#endif
#define ON(rule) (OFF != rule)

#define SUCCESSOR_HOLDS 1
#define HOLD_EXPIRES 2
#define HOLD_ENDS_WITH_RIVAL 3
#define SUCCESSOR_HAS_FORMED 4
#define RECOVER_COUNTS 5
#define ONLY_WITHOUT_LEADER 6
#define HELD_HOLDS_NOBODY 7
#define KEEPS_LATER_WRITES 8
#define COMPARES_AGAIN 9
#define SERVING_KEEPS_DATA 10
#define ORDER_NEEDS_NAME 11
#define TIE_BREAK 12
#define LEADER_KEEPS_DATA 13

#define VOTERS 3
#define NEW 3  /* the successor, in a printed step */
#define ANY(test) (test(0) || test(1) || test(2))
#define COUNT(test) (test(0) + test(1) + test(2))

/* The properties. A comment at each check explains it. */
mtype = { ONE_SIDE_WRITES, STALE_DNS_KEEPS_DATA, WRITES_ARE_KEPT, STALE_DNS_ENDS, ONE_SIDE_SERVES,
          UNFORMED_STOPS_NOBODY, ELECTION_ENDS, SUCCESSOR_SERVES, RECOVER_ENDS };
inline check(property, holds) {
  if
  :: !(holds) -> printf("violates %e\n", property); assert(false)
  :: else
  fi
}

byte events;
bool named;           /* the two ensembles list the same quorum address, as text */
bool oldReachesNew;   /* an address that the old ensemble lists leads to the successor */
bool newDialsOld;     /* the successor's addresses lead to the old voters */
#define CONTACT (oldReachesNew || newDialsOld)

/* The old ensemble. */
bool up[VOTERS];
bool hasData[VOTERS];    /* false once it has set its data aside */
bool hasLater[VOTERS];   /* its log has a write that the successor lacks */
bool hadLeader[VOTERS];  /* in the last 30 s, and since it started */
bool isOut[VOTERS];      /* it stays out of elections */
bool isLeaving[VOTERS];  /* it has compared its log, and is stopping to set its data aside */
bool hasChanged[VOTERS]; /* its log has changed since that comparison */
bool oldLeads;

#define RUNS(i) (up[i] && hasData[i])
#define VOTES(i) (RUNS(i) && !isOut[i])
#define HAD_LEADER(i) (RUNS(i) && hadLeader[i])
#define IS_OUT(i) (isOut[i])
#define KEEPS_WRITE(i) (hasData[i] && hasLater[i])
#define GAVE_WAY(i) (up[i] && !hasData[i])

/* The successor. */
bool newUp, newHasData;
bool hasFormed;       /* it has had a leader */
bool isRecovering;    /* `quoll recover` made it, and it needs an old voter for its quorum */
bool newRefuses;      /* it refuses clients */
#define NEW_RUNS (newUp && newHasData)

/* For the properties only. */
bool isAcknowledged;  /* the old ensemble has acknowledged a later write */
bool ranOnOld, ranOnNew, oldGivenUp;

/* replaces() in server/cluster/lineage/service-plan.ts.
 * Without SUCCESSOR_HAS_FORMED, one wrongly restored voter stops the other two.
 * Without RECOVER_COUNTS, a recovered server and the survivor that it needs wait for each other. */
#define COUNTS (hasFormed || !ON(SUCCESSOR_HAS_FORMED) || \
                (ON(RECOVER_COUNTS) && isRecovering && !oldLeads))
#define FINDS_NEW (oldReachesNew && NEW_RUNS)

/* isLeaderless() in service-plan.ts.
 * Without ONLY_WITHOUT_LEADER, an ordinary election stops the old ensemble. */
#define LEADERLESS (!oldLeads && !ANY(HAD_LEADER))

/* causeOf() in service-plan.ts, for a successor's answer.
 * Without HELD_HOLDS_NOBODY, an old ensemble that restarts beside the successor that it has
 * stopped waits for it, and neither serves. */
#define MUST_WAIT (COUNTS && (LEADERLESS || (!ON(ONLY_WITHOUT_LEADER) && !oldLeads)) && \
                   !(ON(HELD_HOLDS_NOBODY) && newRefuses))

/* successorToJoin() in service-plan.ts, and replaces() for the listed address.
 * Without SERVING_KEEPS_DATA, the dial is enough, and one stale record of a staging copy empties
 * an idle production.
 * Without LEADER_KEEPS_DATA, a stale record in each direction empties one that is serving. */
#define IS_WANTED (NEW_RUNS && COUNTS && newDialsOld && (oldReachesNew || !ON(SERVING_KEEPS_DATA)) && \
                   (named || LEADERLESS || !ON(LEADER_KEEPS_DATA)))
#define ONE_STALE_RECORD (named || !(oldReachesNew && newDialsOld && LEADERLESS))

/* The real server begins a hold in the step in which it starts to compare its log, and in a replay
 * all voters know of a leader before the successor does. The model allows either order in both
 * cases, except with -DREPLAYABLE. */
#ifdef REPLAYABLE
#define MAY_COMPARE(v) (isOut[v] == (FINDS_NEW && MUST_WAIT))
#define SHOWS_LEADER (oldLeads && COUNT(HAD_LEADER) == COUNT(RUNS))
#else
#define MAY_COMPARE(v) true
#define SHOWS_LEADER oldLeads
#endif

inline checkQuorum() {
  oldLeads = oldLeads && COUNT(VOTES) >= 2
}

inline stopVoter(v) {
  up[v] = false; hadLeader[v] = false; isOut[v] = false; isLeaving[v] = false; hasChanged[v] = false;
  checkQuorum()
}

inline setAside(v) {
  /* A stale record sets no data aside in an ensemble on which no command ran. */
  check(STALE_DNS_KEEPS_DATA, named || ranOnOld);
  hasData[v] = false;
  stopVoter(v); up[v] = true;
  /* Only an operator gives up an acknowledged write. */
  check(WRITES_ARE_KEPT, !isAcknowledged || oldGivenUp || ANY(KEEPS_WRITE))
}

/* The steps of old voter v. */
#define VOTER_STEPS(v) \
  /* planService(): a hold begins, or ends, with an answer. */ \
  :: d_step { RUNS(v) && FINDS_NEW && isOut[v] != MUST_WAIT -> \
       printf("ask %d\n", v); isOut[v] = !isOut[v] } \
  :: d_step { isOut[v] && (!LEADERLESS && ON(ONLY_WITHOUT_LEADER) || oldLeads) -> \
       printf("ask %d\n", v); isOut[v] = false } \
  :: d_step { isOut[v] && oldReachesNew && newUp && !newHasData -> \
       printf("ask %d\n", v); isOut[v] = false } \
  /* planService(): ten seconds after the last contact. */ \
  :: d_step { isOut[v] && !FINDS_NEW && !named && ON(HOLD_EXPIRES) -> \
       printf("expire %d\n", v); isOut[v] = false } \
  :: d_step { RUNS(v) && oldLeads && !hadLeader[v] -> printf("follow %d\n", v); hadLeader[v] = true } \
  /* LineageDriver.giveWay() compares the log. Without KEEPS_LATER_WRITES, a write is lost. */ \
  :: d_step { RUNS(v) && !isLeaving[v] && IS_WANTED && MAY_COMPARE(v) && ONE_STALE_RECORD && \
              !(ON(KEEPS_LATER_WRITES) && hasLater[v]) -> printf("ask %d\n", v); isLeaving[v] = true } \
  /* It checks the log again once it has stopped. Without COMPARES_AGAIN, a write that was */ \
  /* acknowledged in between is lost. */ \
  :: d_step { isLeaving[v] -> printf("leave %d\n", v); \
       if \
       :: hasChanged[v] && ON(COMPARES_AGAIN) -> stopVoter(v); up[v] = true \
       :: else -> setAside(v) \
       fi }

/* What can happen to old voter v. */
#define VOTER_EVENTS(v) \
  :: up[v] -> printf("stop %d\n", v); stopVoter(v) \
  :: !up[v] -> printf("start %d\n", v); up[v] = true \
  /* A write reaches the two other voters. */ \
  :: oldLeads && VOTES((v + 1) % 3) && VOTES((v + 2) % 3) -> \
       printf("write %d %d\n", (v + 1) % 3, (v + 2) % 3); \
       append((v + 1) % 3); append((v + 2) % 3); isAcknowledged = true

#define append(v) hasLater[v] = true; hasChanged[v] = isLeaving[v]

/* resolve() in server/runtime/operator/resolve.ts acts on the servers that run now, and stores nothing. */
inline giveUpOld() {
  oldGivenUp = true;
  for (i : 0 .. VOTERS - 1) {
    if
    :: RUNS(i) -> setAside(i)
    :: else
    fi
  }
  newRefuses = false
}

inline giveUpNew() {
  check(STALE_DNS_KEEPS_DATA, named || ranOnNew);
  newHasData = false; newRefuses = false;
  for (i : 0 .. VOTERS - 1) { isOut[i] = false }
}

/* ordersToLeave() in service-plan.ts. Without ORDER_NEEDS_NAME, only an ensemble that is serving
 * is protected, and a command on staging empties a production that is restarting. */
#define OBEYS(isServing) (named || (!ON(ORDER_NEEDS_NAME) && !(isServing)))

inline connect(toNew, toOld) {
  printf("connect %d %d\n", toNew, toOld);
  oldReachesNew = toNew; newDialsOld = toOld
}

proctype succession() {
  byte i;
  atomic {
    for (i : 0 .. VOTERS - 1) { hasData[i] = true }
    newHasData = true;
    if
    :: printf("formed\n"); hasFormed = true
    :: printf("restored\n")                         /* one voter was restored by mistake */
    :: named -> printf("recovering\nstart 0\n"); isRecovering = true; newUp = true; up[0] = true
    fi;
    if
    :: !isRecovering -> for (i : 0 .. VOTERS - 1) { printf("start %d\n", i); up[i] = true }
    :: skip
    fi
  }
  do
  VOTER_STEPS(0)
  VOTER_STEPS(1)
  VOTER_STEPS(2)

  /* A starting voter looks for a successor before it votes: LineageDriver.isLooking. */
  :: d_step { !oldLeads && COUNT(VOTES) >= 2 && !(FINDS_NEW && MUST_WAIT) ->
       printf("elect\n"); oldLeads = true }

  /* causeOf(), for an ancestor's answer. Without SUCCESSOR_HOLDS, both sides take writes. */
  :: d_step { NEW_RUNS && !newRefuses && CONTACT && SHOWS_LEADER && ON(SUCCESSOR_HOLDS) ->
       printf("ask %d\n", NEW); newRefuses = true }
  /* planService(). Without HOLD_EXPIRES, five seconds of stale DNS stop an ensemble for good. */
  :: d_step { newRefuses && !named && !(CONTACT && oldLeads) && ON(HOLD_EXPIRES) ->
       printf("expire %d\n", NEW); newRefuses = false }
  /* causeOf(). Without HOLD_ENDS_WITH_RIVAL, the hold outlasts old voters that have given way. */
  :: d_step { newRefuses && CONTACT && COUNT(GAVE_WAY) == VOTERS && ON(HOLD_ENDS_WITH_RIVAL) ->
       printf("ask %d\n", NEW); newRefuses = false }
  /* awaitEmptyQuorum() in server/runtime/roles/conversion.ts. */
  :: d_step { isRecovering && newDialsOld && ANY(GAVE_WAY) && !newRefuses ->
       printf("form\n"); hasFormed = true; isRecovering = false }

  :: atomic { events < EVENTS -> events++;
       if
       VOTER_EVENTS(0)
       VOTER_EVENTS(1)
       VOTER_EVENTS(2)
       :: oldLeads -> printf("depose\n"); oldLeads = false  /* an election begins */
       :: !oldLeads && ANY(HAD_LEADER) -> printf("wait\n");  /* it has lasted 30 s */
            for (i : 0 .. VOTERS - 1) { hadLeader[i] = false }
       /* A restart ends every hold, because none is stored. */
       :: newUp -> printf("stop %d\n", NEW); newUp = false; newRefuses = false; isRecovering = false
       :: !newUp -> printf("start %d\n", NEW); newUp = true
       /* causeOf() keeps a hold for each voter that has reported a leader, and ends it when that */
       /* voter has given way or is held itself. The first such voter may be the only one. */
       :: newRefuses && CONTACT && !oldLeads && (ANY(GAVE_WAY) || ANY(IS_OUT)) ->
            printf("ask %d\n", NEW); newRefuses = false
       :: connect(false, false)
       :: connect(true, false)
       :: connect(false, true)
       :: connect(true, true)
       /* `quoll resolve` on the successor and on an old voter, with the side that it keeps. */
       :: NEW_RUNS && oldReachesNew && OBEYS(oldLeads) ->
            printf("resolve new new\n"); ranOnNew = true; giveUpOld()
       :: NEW_RUNS && CONTACT && COUNT(RUNS) >= 2 ->
            printf("resolve new old\n"); ranOnNew = true; giveUpNew()
       :: NEW_RUNS && newDialsOld && COUNT(RUNS) >= 2 && OBEYS(!newRefuses) ->
            printf("resolve old old\n"); ranOnOld = true; giveUpNew()
       :: NEW_RUNS && CONTACT && ANY(RUNS) ->
            printf("resolve old new\n"); ranOnOld = true; giveUpOld()
       fi }

  /* Nothing happens for a while. */
  :: atomic { events < EVENTS -> events = EVENTS }
  :: timeout -> break
  od;

  atomic {
    printf("settle\n");
    /* Relatives in contact take writes on one side only. */
    check(ONE_SIDE_WRITES, !(CONTACT && oldLeads && NEW_RUNS && hasFormed && !newRefuses));
    /* Once a stale record is corrected, nothing is held. */
    check(STALE_DNS_ENDS, named || CONTACT || (!newRefuses && !ANY(IS_OUT)));
    /* Two ensembles that reach each other do not both wait. */
    check(ONE_SIDE_SERVES, !(FINDS_NEW && newRefuses && ANY(IS_OUT)));
    /* A successor that has not formed, and that `recover` has not made, stops nobody. */
    check(UNFORMED_STOPS_NOBODY, hasFormed || isRecovering || !FINDS_NEW || !ANY(IS_OUT));
    /* An election or a rolling restart ends with a leader. */
    check(ELECTION_ENDS, oldLeads || !ANY(HAD_LEADER) || COUNT(RUNS) < 2);
    /* A successor serves once all old voters have given way. */
    check(SUCCESSOR_SERVES, !(newRefuses && CONTACT && COUNT(GAVE_WAY) == VOTERS));
    /* `recover` gets its quorum from a survivor that has no later write. */
    check(RECOVER_ENDS, !(isRecovering && oldReachesNew && newDialsOld && NEW_RUNS && !newRefuses &&
             !oldLeads && RUNS(0) && !hasLater[0]))
  }
}

/* Two siblings, each with a leader. Their ranks change as voters are added and removed. */
byte rank[2];
bool refuses[2];
bool inContact;

/* isStronger() in server/cluster/lineage/relatives.ts. Sibling 1 has the greater cluster id.
 * Without TIE_BREAK, two siblings of equal rank both take writes. */
#define IS_STRONGER(a) (rank[a] > rank[1 - a] || (ON(TIE_BREAK) && rank[a] == rank[1 - a] && a == 1))

/* causeOf(), for a sibling's answer. Reading and acting are two steps, so that the answers of the
 * two can cross. Without HELD_HOLDS_NOBODY, a change of rank stops both. */
bool hasRead[2], readHeld[2], readStronger[2];
#define WOULD_REFUSE(a, isHeld, isStronger) \
  (!(ON(HELD_HOLDS_NOBODY) && (isHeld)) && (refuses[a] || (isStronger)))
#define SIBLING_STEPS(a) \
  :: d_step { inContact && !hasRead[a] && \
              refuses[a] != WOULD_REFUSE(a, refuses[1 - a], IS_STRONGER((1 - a))) -> \
       printf("read %d\n", a); hasRead[a] = true; readHeld[a] = refuses[1 - a]; \
       readStronger[a] = IS_STRONGER((1 - a)) } \
  :: d_step { hasRead[a] -> printf("act %d\n", a); \
       refuses[a] = WOULD_REFUSE(a, readHeld[a], readStronger[a]); \
       hasRead[a] = false; readHeld[a] = false; readStronger[a] = false } \
  :: d_step { refuses[a] && !inContact && !named && ON(HOLD_EXPIRES) -> \
       printf("expire %d\n", a); refuses[a] = false }
#define SIBLING_EVENTS(a) \
  :: rank[a] = 1 - rank[a]; printf("rank %d %d\n", a, rank[a]) \
  :: printf("start %d\n", a); refuses[a] = false; hasRead[a] = false  /* a restart */

proctype siblings() {
  do
  SIBLING_STEPS(0)
  SIBLING_STEPS(1)
  :: atomic { events < EVENTS -> events++;
       if
       SIBLING_EVENTS(0)
       SIBLING_EVENTS(1)
       :: inContact = !inContact; printf("connect %d %d\n", inContact, inContact)
       fi }
  :: atomic { events < EVENTS -> events = EVENTS }
  :: timeout -> break
  od;

  atomic {
    printf("settle\n");
    /* Of two siblings in contact, exactly one takes writes. */
    check(ONE_SIDE_WRITES, !inContact || refuses[0] || refuses[1]);
    check(ONE_SIDE_SERVES, !inContact || !refuses[0] || !refuses[1]);
    /* Once a stale record is corrected, both do. */
    check(STALE_DNS_ENDS, named || inContact || (!refuses[0] && !refuses[1]))
  }
}

init {
  atomic {
    if
    :: printf("named\n"); named = true
    :: skip
    fi;
    if
    :: run succession()
    :: SIBLINGS -> printf("siblings\n"); run siblings()
    fi
  }
}
