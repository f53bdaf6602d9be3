import { AccidentContext, type AccidentContextOptions } from './accident-context.ts';
import { copyServer, copyStandsIn, copyVolume, wrongVolume } from './copies.ts';
import { cloneEnsemble, createEnsemble, type OtherEnsemble } from './other-ensemble.ts';
import { rollBack, rollBackAmidFaults, rollBackWithoutLeader } from './rollbacks.ts';
import { type VolumeSnapshot, VolumeSnapshots } from './volumes.ts';

/** After the last fault, for accidents to end and for other ensembles to converge. */
const LIMIT_US = 35_000_000;

interface Stage {
  readonly site: AccidentContext;
  readonly volumes: VolumeSnapshots;
  /** At most one of each kind runs, until the end. */
  readonly others: Map<'staging' | 'second', OtherEnsemble>;
  /** Volumes of the second ensemble. */
  readonly foreign: VolumeSnapshot[];
}

interface Accident {
  readonly run: (stage: Stage) => Promise<void>;
  /** It stops servers of the source, so it does not overlap with another accident that does. */
  readonly stopsServers?: true;
}

const ACCIDENTS: Readonly<Record<string, Accident>> = {
  copyVolume: { run: ({ site, volumes }) => copyVolume(site, volumes) },
  copyServer: { run: ({ site, volumes }) => copyServer(site, volumes) },
  copyStandsIn: { run: ({ site, volumes }) => copyStandsIn(site, volumes), stopsServers: true },
  cloneEnsemble: {
    run: async ({ site, volumes, others }) => {
      const staging = others.get('staging') ?? (await cloneEnsemble(site, volumes));
      if (staging !== null) others.set('staging', staging);
    },
  },
  secondEnsemble: { run: startSecond },
  wrongVolume: {
    run: ({ site, volumes, foreign }) => wrongVolume(site, volumes, foreign),
    stopsServers: true,
  },
  rollBack: { run: ({ site, volumes }) => rollBack(site, volumes), stopsServers: true },
  rollBackAmidFaults: {
    run: ({ site, volumes }) => rollBackAmidFaults(site, volumes),
    stopsServers: true,
  },
  rollBackWithoutLeader: {
    run: ({ site, volumes }) => rollBackWithoutLeader(site, volumes),
    stopsServers: true,
  },
};

export const ACCIDENT_NAMES: readonly string[] = Object.keys(ACCIDENTS);

export function isAccident(fault: string): boolean {
  return ACCIDENT_NAMES.includes(fault);
}

/** An operator's mistakes with volumes. The nemesis begins them like any other fault. */
export class OperatorAccidents {
  private readonly stage: Stage;
  private readonly running = new Set<string>();

  constructor(options: AccidentContextOptions) {
    const site = new AccidentContext(options);
    this.stage = { site, volumes: new VolumeSnapshots(site), others: new Map(), foreign: [] };
    for (const [name, accident] of Object.entries(ACCIDENTS)) {
      options.nemesis.scripts.set(name, () => options.run(this.begin(name, accident)));
    }
  }

  get breaches(): readonly string[] {
    return this.stage.site.breaches;
  }

  /** Runs until the accidents in flight have ended. Returns a liveness failure, or null. */
  async finish(isAborted: () => boolean): Promise<string | null> {
    const { running } = this;
    const { site } = this.stage;
    await site.options.world.run(LIMIT_US, () => running.size === 0 || isAborted());
    site.isOver = true;
    return running.size === 0 ? null : `accidents: no progress in ${[...running].join(', ')}`;
  }

  /** Checks the staging and the second ensemble. Returns a liveness failure, or null. */
  async checkOtherEnsembles(isAborted: () => boolean): Promise<string | null> {
    const { world, run } = this.stage.site.options;
    const others = [...this.stage.others.values()];
    const stalled = (): OtherEnsemble | undefined => others.find((one) => !one.hasConverged);
    for (const ensemble of others) run(ensemble.check());
    await world.run(LIMIT_US, () => stalled() === undefined || isAborted());
    const ensemble = stalled();
    return ensemble === undefined ? null : `accidents: not all of ${ensemble.name} serve`;
  }

  private async begin(name: string, { run, stopsServers }: Accident): Promise<void> {
    const { running } = this;
    const overlaps = stopsServers && [...running].some((one) => ACCIDENTS[one]?.stopsServers);
    if (overlaps || running.has(name)) return;
    running.add(name);
    await run(this.stage);
    running.delete(name);
  }
}

async function startSecond({ site, others, foreign }: Stage): Promise<void> {
  if (others.has('second')) return;
  const second = await createEnsemble(site);
  others.set('second', second);
  for (const server of second.servers) {
    foreign.push({ server, disk: server.snapshotVolume(), slot: 0, wipes: 0 });
  }
}
