import { CreateMode, Op } from '../common/protocol/constants.ts';
import type { MultiOp } from '../common/protocol/multi.ts';
import { ANY_STAT } from '../core/state/commands.test-helper.ts';
import { createRequest, type WorkloadClient } from './workload-client.ts';

/** Below /t, so that the watches and the quota of other steps apply. */
const PARENTS = ['/t/k', '/t/k/a'];
const PATHS = [...PARENTS, '/t/k/b', '/t/k/a/c', '/t/k/a/d'];

/** One of ClickHouse Keeper's writes, a multi of them, or one of its listings. */
export function keeperStep(actor: WorkloadClient): Promise<unknown> {
  const { prng, client } = actor;
  const path = prng.pick(PARENTS);
  switch (prng.below(6)) {
    case 0: {
      const filter = prng.below(3);
      const watch = prng.chance(0.3);
      return client.call(Op.listWithData, { path, watch, filter, withStat: true, withData: true });
    }
    case 1:
      return client.call(Op.listRecursive, { path, limit: prng.below(6) });
    case 2:
    case 3:
      return actor.multi(Array.from({ length: prng.between(1, 4) }, () => anyWrite(actor)));
    default: {
      const { type, request } = anyWrite(actor);
      return client.call(type, request);
    }
  }
}

function anyWrite(actor: WorkloadClient): MultiOp {
  const { prng } = actor;
  const path = prng.pick(PATHS);
  const version = prng.pick([-1, -1, 0, 1]);
  if (prng.chance(0.6)) {
    const isEphemeral = !PARENTS.includes(path) && prng.chance(0.5);
    const flags = isEphemeral ? CreateMode.ephemeral : CreateMode.persistent;
    return { type: Op.createIfNotExists, request: createRequest(path, actor.freshValue(), flags) };
  }
  const stat = { ...ANY_STAT, numChildren: prng.below(3) };
  return prng.pick<MultiOp>([
    { type: Op.checkNotExists, request: { path, version } },
    { type: Op.checkStat, request: { path, version, stat } },
    { type: Op.tryRemove, request: { path, version } },
    { type: Op.removeRecursive, request: { path, limit: prng.between(1, 5) } },
  ]);
}
