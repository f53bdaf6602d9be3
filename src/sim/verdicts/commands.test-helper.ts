import { pollEnsemble } from '../../cli/status/poll.ts';
import type { StatusHost } from '../../cli/status/probe.ts';
import { reportOf } from '../../cli/status/report.ts';
import { stopVerdict } from '../../cli/status/stop-verdict.ts';
import type { Peer, Stream } from '../../common/io/network.ts';
import { endpoints } from '../../server/admin/http/app.ts';
import type { HttpCall } from '../../server/admin/http/call.ts';
import { HttpError } from '../../server/admin/http/errors.ts';
import type { Assessment } from '../../server/health/ensemble/assess.ts';
import { CLIENT_PORT } from '../config.ts';
import type { Deployment } from './deployment.test-helper.ts';

/** As in `askWord`, which has a real timer. */
const ANSWER_TIMEOUT_MS = 5_000;
const ENDPOINTS = endpoints((file) => file);

/** With the machine that it is about, if it is about one. */
export type Finding = Assessment['findings'][number] & { readonly machine: number | undefined };

export interface Report extends Assessment {
  readonly findings: readonly Finding[];
}

export function peerOf(machine: number): Peer {
  return { host: `s${machine}`, port: CLIENT_PORT };
}

/** The production commands and HTTP probes, run from a machine that reaches every server. */
export class Commands {
  private readonly site: Deployment;
  private readonly host: StatusHost;

  constructor(site: Deployment) {
    this.site = site;
    const { network, clock } = site.machine();
    const ask = (server: Peer, word: string): Promise<string> =>
      new Promise((resolve, reject) => {
        const parts: Buffer[] = [];
        let close = (): void => {};
        clock.after(ANSWER_TIMEOUT_MS, () => {
          reject(new Error(`no response within ${ANSWER_TIMEOUT_MS} ms`));
          close();
        });
        const open = (stream: Stream) => {
          close = () => stream.destroy();
          stream.write(Buffer.from(word));
          return {
            onData: (bytes: Uint8Array) => void parts.push(Buffer.from(bytes)),
            onDrain: () => {},
            onClose: () => resolve(Buffer.concat(parts).toString()),
          };
        };
        close = network.connect(server, open, reject);
      });
    // The commands open a session only if `hlth` does not report the membership.
    this.host = { ask, readConfig: () => Promise.reject(new Error('no session')) };
  }

  /** `quoll status`, with all members in `--server`, or through a port forward to one machine. */
  async status(only?: number): Promise<Report> {
    const { site } = this;
    const ask: StatusHost['ask'] = (server, word) =>
      only === undefined || server.host === peerOf(only).host
        ? this.host.ask(server, word)
        : Promise.reject(new Error('no route'));
    const peers = (only === undefined ? site.machines : [only]).map(peerOf);
    const report = reportOf(await site.settle(pollEnsemble({ ...this.host, ask }, peers)));
    site.say('status', report.status, `survives=${report.failuresTolerated}`);
    for (const { code, message } of report.findings) site.say('status', `  ${code}:`, message);
    let machine: number | undefined;
    const findings = report.findings.map((finding): Finding => {
      // "That server" is the one of the previous finding.
      if (!finding.message.startsWith('that server')) machine = this.machineIn(finding.message);
      return { ...finding, machine };
    });
    return { ...report, findings };
  }

  private machineIn(message: string): number | undefined {
    const [, id, machine] = /^server (?:(\d+)|s(\d+):)/.exec(message) ?? [];
    return machine === undefined ? this.site.layout.get(Number(id)) : Number(machine);
  }

  /** `quoll safe-to-stop`. */
  async isSafeByCommand(machine: number): Promise<boolean> {
    const { safe, message } = await this.site.settle(stopVerdict(this.host, peerOf(machine)));
    this.site.say('safe-to-stop', `s${machine}`, message);
    return safe;
  }

  isSafeByRoute(machine: number): Promise<boolean> {
    return this.answers200(machine, 'GET /safe-to-stop');
  }

  isReady(machine: number): Promise<boolean> {
    return this.answers200(machine, 'GET /readyz');
  }

  /** Calls the route's handler, because the HTTP server itself needs Node.js's sockets. */
  private async answers200(machine: number, route: string): Promise<boolean> {
    const { site } = this;
    if (!site.running.includes(machine)) return false;
    let code = 0;
    const outgoing = {
      writeHead: (status: number) => {
        code = status;
        return { end: () => {} };
      },
    };
    const call = { port: { status: site.server(machine).status }, outgoing } as unknown as HttpCall;
    const { handle } = ENDPOINTS.find(({ name }) => name === route) as (typeof ENDPOINTS)[number];
    const answer = async (): Promise<void> => {
      try {
        await handle(call, '');
      } catch (error) {
        if (!(error instanceof HttpError)) throw error;
        code = error.status;
      }
    };
    // A process that exits meanwhile never answers.
    await site.within(ANSWER_TIMEOUT_MS / 1_000, answer());
    site.say(`s${machine}`, `answers ${route}`, `${code}`);
    return code === 200;
  }
}
