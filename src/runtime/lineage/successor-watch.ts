import { hexOf } from '../../base/bytes.ts';
import {
  type Ancestor,
  compareStates,
  findAncestor,
  Succession,
} from '../../cluster/lineage/ancestor.ts';
import { compareWithSuccessor } from '../../cluster/lineage/later-writes.ts';
import type { LineageNote } from '../../cluster/lineage/note.ts';
import { isAnswering, type Neighbor } from '../../cluster/lineage/service-plan.ts';
import { judgeSuccessor, type Verdict } from '../../cluster/lineage/verdict.ts';
import type { Neighbors } from './neighbors.ts';
import type { OwnHistory } from './own-history.ts';

/** The old side: what this server makes of a successor at a listed address. */
export class SuccessorWatch {
  /** Null while it has found none, or has not compared its log yet. */
  verdict: Verdict | null = null;
  private readonly own: OwnHistory;
  private readonly neighbors: Neighbors;
  /** By cluster id: the time of the choice that a relative had when this process first saw it. */
  private readonly firstChoices = new Map<string, number | undefined>();

  constructor(own: OwnHistory, neighbors: Neighbors) {
    this.own = own;
    this.neighbors = neighbors;
  }

  /** Returns the verdict if it is about a successor that answers now. */
  async judge(note: LineageNote): Promise<Verdict | null> {
    const { own, neighbors, firstChoices } = this;
    const recordIn = ({ reply }: Neighbor) =>
      findAncestor(reply.ancestors, note.clusterId) as Ancestor;
    const keyOf = ({ reply }: Neighbor): string => hexOf(reply.clusterId ?? new Uint8Array());
    for (const one of neighbors.answering('sibling')) firstChoices.set(keyOf(one), undefined);
    const seen = neighbors.all.filter((one) => one.relation === 'successor' && one.isListed);
    const successors = seen.filter(isAnswering);
    // The member of the successor that knows most.
    const [best] = successors.toSorted((a, b) => compareStates(recordIn(b), recordIn(a)));
    const { instance } = own;
    if (best === undefined || instance === null) {
      // A successor that is merely restarting must not find this ensemble serving.
      if (seen.length === 0 || this.verdict?.kind !== 'wait' || note.hasLeader) this.verdict = null;
      return null;
    }
    const { replica, storage } = instance;
    const { succession, choice } = recordIn(best);
    if (succession < Succession.keptNew) firstChoices.set(keyOf(best), undefined);
    if (!firstChoices.has(keyOf(best))) firstChoices.set(keyOf(best), choice?.timeMs);
    const position = await own.refreshPosition();
    const log = {
      storage,
      position,
      decidedSlot: replica.paxos.storedSlot,
      openings: own.memory.openings,
    };
    const writes = await compareWithSuccessor(log, recordIn(best));
    if (instance !== own.instance) return null;
    const ensemble = [own.describe(), ...neighbors.answering('member').map(({ reply }) => reply)];
    this.verdict = judgeSuccessor({
      ...{ ...writes, succession },
      isListed: successors.some(
        (one) => one.knowsThisServer && one.reply.listed.includes(note.serverId),
      ),
      sawContest: firstChoices.get(keyOf(best)) !== choice?.timeMs,
      ranAfterChoice: replica.state.timeMs > (choice?.timeMs ?? 0),
      hasLeader: ensemble.some(({ hasLeader }) => hasLeader),
      hasHadClients: ensemble.some(({ hasHadClients }) => hasHadClients),
    });
    return this.verdict;
  }
}
