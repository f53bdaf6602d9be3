// The four interfaces. `perform` resolves to what a user was told: `{ outcome, text }`, where the
// outcome is success, failure (nothing has changed) or unknown.
import { Agent, request } from 'node:http';
import { createInterface } from 'node:readline';
import { text as readText } from 'node:stream/consumers';
import { end, launch, runQuoll } from '../lib/commands.mjs';

export const TENANT = 'shop';
export const LOGIN = `${TENANT}:secret`;
/** Short, so that sessions also expire and requests also time out during a fault. */
const SESSION_MS = 6_000;

/** A failure that does not say otherwise counts as a refusal. */
function failureOf(text) {
  const isUnknown = /may have (been )?applied|partly (done|deleted)|finish it/.test(text);
  return { outcome: isUnknown ? 'unknown' : 'failure', text };
}

function connectionFlags(servers) {
  return ['--server', servers, '--auth', `digest:${LOGIN}`];
}

export class ApiCaller {
  name = 'api';
  #agent = new Agent({ keepAlive: true });
  #port;

  constructor(port) {
    this.#port = port;
  }

  async perform(operation, at) {
    try {
      const response = await this.#send(...operation.api(at));
      const text = `${response.statusCode} ${await readText(response)}`;
      return response.statusCode < 300 ? { outcome: 'success', text } : failureOf(text);
    } catch (error) {
      return { outcome: 'unknown', text: error.message };
    }
  }

  /** Like curl and browsers, it sends a request again if a reused connection closes unanswered. */
  #send(method, route, body) {
    const url = `http://127.0.0.1:${this.#port}/api/v1/${route}`;
    const headers = { 'content-type': 'application/json' };
    return new Promise((resolve, reject) => {
      const call = request(url, { method, headers, auth: LOGIN, agent: this.#agent }, resolve);
      call.on('error', (error) => {
        if (call.reusedSocket && !call.res) resolve(this.#send(method, route, body));
        else reject(error);
      });
      call.end(JSON.stringify(body));
    });
  }

  close() {
    this.#agent.destroy();
  }
}

export class CommandCaller {
  name = 'command';
  #binary;
  #flags;

  constructor(binary, servers) {
    this.#binary = binary;
    this.#flags = connectionFlags(servers);
  }

  async perform(operation, at) {
    const words = [...operation.command(at).split(' '), ...this.#flags];
    const { code, stdout, stderr } = await runQuoll(words, { binary: this.#binary });
    return code === 0 ? { outcome: 'success', text: stdout } : failureOf(stderr);
  }

  close() {}
}

/** One `quoll shell` that reads a script from a pipe. It is restarted when its session has ended. */
export class ShellCaller {
  name = 'shell';
  #command;
  #child = null;
  #lines;

  constructor(binary, servers) {
    const shell = [
      process.execPath,
      binary,
      'shell',
      '--timeout',
      `${SESSION_MS}`,
      ...connectionFlags(servers),
    ];
    this.#command = ['sh', '-c', 'exec "$@" 2>&1', 'sh', ...shell];
  }

  async perform({ shell, printed = /^$/ }, at) {
    if (this.#child === null) await this.#start();
    if (this.#child === null) return failureOf('the shell did not connect');
    const text = await this.#run(shell(at));
    if (text === 'Not connected') await this.close();
    return printed.test(text) ? { outcome: 'success', text } : failureOf(text);
  }

  async #start() {
    this.#child = launch(this.#command);
    this.#child.stdin.on('error', () => {});
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    await this.#run('printwatches off');
  }

  /** A script gets no prompt, so the output of `version` marks the end of the line's output. */
  async #run(line) {
    this.#child.stdin.write(`${line}\nversion\n`);
    const output = [];
    for (let next = await this.#lines.next(); !next.done; next = await this.#lines.next()) {
      if (next.value.startsWith('ZooKeeper CLI version')) return output.join('\n');
      output.push(next.value);
    }
    await this.close();
    return [...output, 'the shell exited'].join('\n');
  }

  async close() {
    if (this.#child !== null) await end(this.#child, 'SIGKILL');
    this.#child = null;
  }
}

export class ClientCaller {
  name = 'client';
  #zk;

  constructor(library, servers) {
    const auth = [{ scheme: 'digest', auth: LOGIN }];
    const limits = { sessionTimeoutMs: SESSION_MS, requestTimeoutMs: SESSION_MS / 2 };
    this.#zk = library.open(servers, { auth, ...limits });
  }

  async perform(operation, at) {
    try {
      await operation.client(at, this.#zk);
      return { outcome: 'success', text: '' };
    } catch (error) {
      return { outcome: error.isOutcomeUnknown ? 'unknown' : 'failure', text: error.message };
    }
  }

  close() {
    return this.#zk.close();
  }
}
