import type { ServerConfig } from '../../config/server-config.ts';
import { finishRescueInPlace } from '../../datadir/rescue-in-place.ts';
import { finishSeedStep } from '../../datadir/seed.ts';
import { finishSettingAside } from '../../datadir/set-aside.ts';
import type { Io } from '../io.ts';
import { fenceInstalledExport } from '../seed/refence.ts';
import type { Carried, RoleMemory } from '../startup/carried.ts';
import { inspectDirectory } from '../startup/inspect.ts';
import { Lifetime, type Outcome, type ProcessParts } from '../startup/lifetime.ts';
import { planStart, type RolePlan } from '../startup/plan.ts';
import { runMember } from './member.ts';
import { runObserver } from './observer.ts';
import { runStandalone } from './standalone.ts';

/** A server whose replica has begun to serve. */
export interface Started {
  readonly life: Lifetime;
  readonly carry: () => Carried | null;
}

/** Inspects the data directory, plans the start, and carries it out until a replica runs. */
export async function startRole(
  config: ServerConfig,
  io: Io,
  process: ProcessParts,
  carried: Carried | null = null,
): Promise<Started> {
  const found = await inspectDirectory(io, config, carried !== null);
  const plan = planStart(config, found, carried?.role);
  switch (plan.kind) {
    case 'refuse':
      throw plan.error;
    case 'finish-rescue':
      await finishRescueInPlace(io, config);
      return startRole(config, io, process);
    case 'finish-setting-aside':
      await finishSettingAside(io.disk, config);
      return startRole(config, io, process);
    case 'finish-seed-step':
      await finishSeedStep(io.disk, config.dataDir, plan.step);
      return startRole(config, io, process);
    case 'fence-export':
      await fenceInstalledExport(config, io, process.listener, plan.zooKeeper);
      return startRole(config, io, process);
    case 'start': {
      void process.lineage.setAsideWatch.refresh();
      const life = new Lifetime(config, io, process, { ...plan, found, carried });
      const outcome = await run(life, plan.role, io).catch(async (error: unknown) => {
        await life.abandon();
        throw error;
      });
      if ('carry' in outcome) return { life, carry: () => carriedFrom(life, outcome.carry()) };
      await life.abandon();
      await outcome.change?.();
      return startRole(outcome.next, io, process);
    }
  }
}

function carriedFrom({ role, io }: Lifetime, memory: RoleMemory | null): Carried | null {
  return memory && { ...memory, role, keyRing: io.peerSecurity?.ring };
}

function run(life: Lifetime, role: RolePlan, io: Io): Promise<Outcome> {
  if (role.kind === 'standalone') return runStandalone(life, io);
  return role.kind === 'member'
    ? runMember(life, role.ensemble)
    : runObserver(life, role.addresses);
}
