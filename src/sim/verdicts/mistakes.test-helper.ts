import type { Deployment, Layout } from './deployment.test-helper.ts';
import { anyMachine, type Fault } from './faults.test-helper.ts';

/** No host has this number, so its name does not resolve. */
const MISTYPED = 99;
/** Long enough for a survivor to report that it has no leader. */
const LEADERLESS_SECONDS = 12;

/** The files stay wrong until the operator corrects all of them and restarts their servers. */
function leaveServerLines(site: Deployment): void {
  site.leave('server-lines', site.machines, () => {
    for (const machine of site.machines) site.edit(machine, { layout: new Map(site.layout) });
    return site.rollOut(site.world.prng.shuffled(site.machines));
  });
}

/** Some of the machines, but not all. */
function someOf({ world: { prng } }: Deployment, machines: readonly number[], min = 1): number[] {
  return prng.shuffled(machines).slice(0, prng.between(min, Math.max(min, machines.length - 1)));
}

async function editSome(site: Deployment, machines: number[], layout: Layout): Promise<void> {
  site.say(
    'nemesis',
    `gives ${machines} the lines`,
    [...layout].map((one) => one.join('=s')).join(),
  );
  for (const machine of machines) site.edit(machine, { layout });
  leaveServerLines(site);
  await site.rollOut(machines);
}

/** A voter that stays always keeps its file, so the change is never applied. */
function wrongLine(site: Deployment): Promise<void> {
  const { prng } = site.world;
  const id = prng.pick([...site.layout.keys()]);
  const layout = new Map(site.layout);
  if (prng.chance(0.5)) layout.set(id, MISTYPED);
  else layout.delete(id);
  const others = site.machines.filter((one) => one !== site.layout.get(id) && site.isVoter(one));
  return editSome(site, someOf(site, others), layout);
}

function unfinishedGrowth(site: Deployment): Promise<void> {
  const edited = someOf(
    site,
    site.machines.filter((one) => site.isVoter(one)),
    0,
  );
  const id = site.layout.size + 1;
  const machine = site.takeSpare();
  site.layout.set(id, machine);
  site.edit(machine, { id, layout: new Map(site.layout) });
  site.restart(machine);
  return editSome(site, edited, new Map(site.layout));
}

/** A server continues at a new address, with its volume or empty. Not all files follow. */
async function newAddress(site: Deployment, keepsVolume: boolean): Promise<void> {
  const { prng } = site.world;
  const old = anyMachine(site);
  if (!site.running.includes(old)) return;
  const { id } = site.file(old);
  const others = site.machines.filter((one) => one !== old);
  site.retire(old, prng.pick(['kill', 'powerOff']));
  for (const cause of site.causes) {
    if (cause.machines.length === 1 && cause.machines[0] === old) site.causes.delete(cause);
  }
  const machine = site.takeSpare();
  site.layout.set(id, machine);
  const layout = new Map(site.layout);
  if (keepsVolume) site.server(machine).mount(site.server(old).disk.copy());
  site.edit(machine, { id, layout });
  site.restart(machine);
  const edited = someOf(site, others, 0);
  if (prng.chance(0.5)) return editSome(site, edited, layout);
  await site.wait(2);
  // Without a restart, as for a replacement: the leader reads its file again.
  const leaders = site.running.filter((one) => site.server(one).status?.mode() === 'leader');
  for (const one of [...edited, ...leaders]) site.edit(one, { layout });
  site.say(
    'nemesis',
    `moves server ${id} to s${machine} in the files of`,
    `${[...edited, ...leaders]}`,
  );
  leaveServerLines(site);
}

function unmounted(site: Deployment): void {
  const machine = anyMachine(site);
  const server = site.server(machine);
  const { disk } = server;
  const putBack = disk.loseDirectory('/data');
  site.leave('unmounted', [machine], () => {
    putBack();
    if (server.disk === disk) return;
    // Later processes have refused to start, so the first one's disk is still the latest.
    server.mount(disk);
    if (site.mayRun(machine)) site.restart(machine);
  });
}

function swappedDirectories(site: Deployment): Promise<void> {
  const machines = site.world.prng.chance(0.5) ? site.machines : [anyMachine(site)];
  for (const machine of machines) {
    site.edit(machine, { hasSwappedDirectories: true });
    site.leave('directories', [machine], () => {
      site.edit(machine, { hasSwappedDirectories: false });
      if (site.mayRun(machine)) site.restart(machine);
    });
    if (site.mayRun(machine)) site.restart(machine);
  }
  return site.wait(1).then(() => {});
}

/**
 * Runs `quoll recover`, which announces that all survivors set their data aside. Returns why it was
 * refused or has failed, or null.
 */
export async function recoverOn(site: Deployment, machine: number): Promise<string | null> {
  const { refusal } = await site.ask(machine, { command: 'plan-recovery' });
  site.say('operator', `runs recover on s${machine}:`, refusal ?? 'accepted');
  if (refusal !== null) return refusal;
  for (const one of site.machines) site.announced.set(one, site.setAsideCount(one) + 1);
  await site.recover(machine);
  await site.wait(3);
  const { failure } = await site.ask(machine, { command: 'status' });
  if (failure === null) site.lost.clear();
  return failure;
}

/**
 * Most servers are only switched off, but the operator recovers the last one and removes their
 * lines, as the command suggests. Then they return, with their files as they were.
 */
async function linesDifferAfterRecovery(site: Deployment): Promise<void> {
  const { prng } = site.world;
  const survivor = prng.pick(site.machines.filter((one) => site.isVoter(one)));
  const others = site.machines.filter((one) => one !== survivor);
  for (const machine of others) site.retire(machine, 'powerOff');
  await site.wait(LEADERLESS_SECONDS);
  await recoverOn(site, survivor);
  const layout = new Map([[site.file(survivor).id, survivor]]);
  await editSome(site, [survivor], layout);
  const returning = prng.chance(0.7) ? others : someOf(site, others);
  // Out of the survivor's reach, they can take writes that it lacks.
  const isApart = prng.chance(0.7);
  if (isApart)
    site.network.links.split(
      [`s${survivor}`],
      others.map((one) => `s${one}`),
    );
  for (const machine of others) {
    if (returning.includes(machine)) site.restart(machine);
    else site.leave('stopped', [machine], () => site.restart(machine));
  }
  await site.wait(8);
  site.network.links.heal();
}

function lostMajority(site: Deployment): void {
  const voters = site.world.prng.shuffled(site.machines.filter((one) => site.isVoter(one)));
  for (const machine of voters.slice(0, Math.floor(voters.length / 2) + 1)) {
    site.server(machine).wipe();
    site.lost.add(machine);
    site.restart(machine);
  }
}

/** A run has at most one of these, so that all that is wrong with its files is one mistake. */
export const LINE_MISTAKES: Readonly<Record<string, Fault>> = {
  wrongLine,
  unfinishedGrowth,
  movedVolume: (site) => newAddress(site, true),
};

/** These take a voter's data away, and do not mix with the mistakes above. */
export const VOLUME_MISTAKES: Readonly<Record<string, Fault>> = {
  unmounted,
  replacement: (site) => newAddress(site, false),
};

export const DIRECTORY_MISTAKES: Readonly<Record<string, Fault>> = { swappedDirectories };

/** These begin on a healthy ensemble, and end with a successor or a choice. */
export const RECOVERIES: Readonly<Record<string, Fault>> = {
  linesDifferAfterRecovery,
  lostMajority,
};
