import type { Finding } from '../../cli/status/assess.ts';
import type { Report } from '../../cli/status/report.ts';
import type { Clients } from './clients.test-helper.ts';
import type { Commands } from './commands.test-helper.ts';
import type { Deployment } from './deployment.test-helper.ts';
import { follow, subjectOf } from './operator.test-helper.ts';

/** Twice `syncLimit`, after which a server itself calls a write delayed. */
const WRITE_SECONDS = 10;
/** Includes the failover, with an election timeout that has grown to `syncLimit`. */
const FAILOVER_SECONDS = 30;
const POLL_SECONDS = 5;
const ADVICE_ROUNDS_MAX = 15;

export type Prediction = 'ready' | 'safe to stop' | 'survives' | 'healthy' | 'advice' | 'works';

/** How often each prediction was tested. */
export type Tally = Partial<Record<Prediction, number>>;

export function needsAction({ severity }: Finding): boolean {
  return severity !== 'note';
}

/** Takes verdicts from the production code, and throws if what one predicts does not happen. */
export class Predictions {
  readonly tally: Tally = {};
  private readonly site: Deployment;
  private readonly commands: Commands;
  private readonly clients: Clients;

  constructor(site: Deployment, commands: Commands, clients: Clients) {
    this.site = site;
    this.commands = commands;
    this.clients = clients;
  }

  expect(prediction: Prediction, isTrue: boolean, otherwise: string): void {
    this.tally[prediction] = (this.tally[prediction] ?? 0) + 1;
    if (!isTrue) throw new Error(`${prediction}: ${otherwise}`);
  }

  /** A new session opens, and a write completes unless a reported reason refuses writes. */
  async testReady(): Promise<void> {
    const { site, commands, clients } = this;
    for (const machine of site.machines) {
      if (!(await commands.isReady(machine))) continue;
      const refuses = (): boolean => site.server(machine).status?.service().acceptsWrites === false;
      const refused = refuses();
      const outcome = await clients.tryWrite([machine], refused ? 5 : WRITE_SECONDS);
      const isTrue = outcome === 'written' || (outcome === 'no write' && (refused || refuses()));
      this.expect('ready', isTrue, `s${machine} was ready, but a client got ${outcome}`);
    }
  }

  /** Stops one server that the command or the route allows to stop. */
  async testSafeToStop(): Promise<void> {
    const { site, commands } = this;
    const { prng } = site.world;
    const source = prng.pick(['isSafeByCommand', 'isSafeByRoute'] as const);
    for (const machine of this.leaderFirst(site.running.filter((one) => site.isVoter(one)))) {
      if (await commands[source](machine)) return this.stop('safe to stop', [machine]);
    }
  }

  /** Stops as many voters as `quoll status` says may fail, which can be none. */
  async testSurvival({ status, failuresTolerated }: Report): Promise<void> {
    const { site } = this;
    if (status === 'unavailable' || failuresTolerated === null) return;
    const voters = this.leaderFirst(site.running.filter((one) => site.isVoter(one)));
    await this.stop('survives', voters.slice(0, failuresTolerated));
  }

  /** A random order, in which the leader often comes first: its loss is the hardest. */
  private leaderFirst(machines: readonly number[]): number[] {
    const { site } = this;
    const leads = (one: number): number => Number(site.server(one).status?.mode() === 'leader');
    const shuffled = site.world.prng.shuffled(machines);
    return site.world.prng.chance(0.5) ? shuffled.sort((a, b) => leads(b) - leads(a)) : shuffled;
  }

  private async stop(prediction: Prediction, machines: readonly number[]): Promise<void> {
    const { site, clients } = this;
    for (const one of machines)
      site.stop(one, site.world.prng.pick(['kill', 'powerOff', 'shutDown']));
    await site.wait(3);
    const outcome = await clients.tryWrite(site.running, FAILOVER_SECONDS);
    const stopped = machines.map((one) => `s${one}`).join(' and ') || 'no server';
    this.expect(
      prediction,
      outcome === 'written',
      `${stopped} stopped, and a client got ${outcome}`,
    );
  }

  /** After a restart of all servers, each has the acknowledged writes and the tree that it served. */
  async testHealthy({ status }: Report): Promise<void> {
    const { site, clients } = this;
    if (status !== 'healthy') return;
    const served = (await clients.list(site.world.prng.pick(site.running), WRITE_SECONDS)) ?? [];
    const expected = new Set([...clients.acknowledged, ...served]);
    const { running } = site;
    const how = site.world.prng.pick(['kill', 'powerOff', 'shutDown'] as const);
    for (const machine of running) site.server(machine)[how]();
    await site.wait(3);
    for (const machine of running) site.restart(machine);
    for (const machine of running) {
      const names = await clients.list(machine, site.detectionSeconds);
      const missing = [...expected].filter((name) => !names?.includes(name));
      const outcome = names === null ? 'does not serve' : `lacks ${missing.length} znodes`;
      this.expect(
        'healthy',
        missing.length === 0,
        `after a restart of all, s${machine} ${outcome}`,
      );
    }
  }

  /** Follows advice until no finding is left, and returns that last report. */
  async testAdvice(first: Report): Promise<Report> {
    const { site, commands } = this;
    let report = first;
    for (let round = 0; report.findings.some(needsAction); round++) {
      const finding = site.world.prng.pick(report.findings.filter(needsAction));
      if (round === ADVICE_ROUNDS_MAX)
        this.expect('advice', false, `it returns: ${textOf(finding)}`);
      const { machines } = site;
      const before = machines.map((one) => site.setAsideCount(one));
      report = await this.followUntilItEnds(finding, report);
      if (!report.findings.some(needsAction)) {
        await site.awaitDetection();
        report = await commands.status();
      }
      const unannounced = machines.filter(
        (one, i) => site.setAsideCount(one) !== before[i] && !site.announced.has(one),
      );
      this.expect('advice', unannounced.length === 0, `s${unannounced} has set its data aside`);
    }
    return report;
  }

  private async followUntilItEnds(finding: Finding, first: Report): Promise<Report> {
    const { site, commands } = this;
    const keyOf = (one: Finding): string => `${one.code} ${one.reason} ${subjectOf(site, one)}`;
    let report = first;
    let actedUs = site.world.nowUs;
    while (report.findings.some((one) => keyOf(one) === keyOf(finding))) {
      for (const one of this.relevantTo(finding, report)) {
        if (!(await follow(site, one))) continue;
        actedUs = site.world.nowUs;
        break;
      }
      if (site.world.nowUs - actedUs > site.detectionSeconds * 1_000_000)
        this.expect('advice', false, `it does not end: ${textOf(finding)}`);
      await site.wait(POLL_SECONDS);
      report = await commands.status();
    }
    return report;
  }

  /**
   * The findings whose advice the operator may use to end this one. With one fault in place, those
   * about the same server must be enough, unless the advice refers to the rest of the report.
   */
  private relevantTo(finding: Finding, { findings }: Report): Finding[] {
    const { site } = this;
    const subject = subjectOf(site, finding);
    const related = findings.filter((one) => subjectOf(site, one) === subject);
    const isAlone = site.causes.size <= 1 && site.lost.size === 0 && site.announced.size === 0;
    if (isAlone && !related.some(({ advice }) => advice.includes('"quoll status"'))) return related;
    return [
      ...related,
      ...site.world.prng.shuffled(findings.filter((one) => !related.includes(one))),
    ];
  }
}

function textOf({ message, advice }: Finding): string {
  return `${message}. ${advice}`;
}
