import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout } from 'node:timers/promises';

const POLL_MS = 20;
const SIGNAL_EXIT_BASE = 128;
/** Reads the group's id. Its input ends without a second line if this process is killed. */
const WATCHDOG = 'read -r id && [ -n "$id" ] && { read -r line || kill -s KILL -- "-$id"; }';

/** A command with the processes that it starts, which do not outlive this process. */
export class ProcessGroup {
  /** As a shell reports it. Rejects if the command cannot be started. */
  readonly exitCode: Promise<number>;
  private readonly child: ChildProcess;
  private readonly hasGroup = process.platform !== 'win32';
  private readonly watchdog: ChildProcess | null = null;

  constructor(program: string, args: readonly string[], env: NodeJS.ProcessEnv) {
    // It starts first, because the command must not run unwatched while another process starts.
    if (this.hasGroup) {
      this.watchdog = spawn('/bin/sh', ['-c', WATCHDOG], {
        stdio: ['pipe', 'ignore', 'ignore'],
        detached: true,
      });
      // An image without a shell gets no watchdog.
      this.watchdog.on('error', () => {}).stdin?.on('error', () => {});
    }
    try {
      this.child = spawn(program, args, { stdio: 'inherit', env, detached: this.hasGroup });
    } catch (error) {
      this.release();
      throw error;
    }
    this.watchdog?.stdin?.write(`${this.child.pid ?? ''}\n`);
    this.exitCode = once(this.child, 'exit').then(
      ([code, signal]) => code ?? SIGNAL_EXIT_BASE + constants.signals[signal as NodeJS.Signals],
    );
  }

  /** The signal that has ended the command, if any. */
  get endedBy(): NodeJS.Signals | null {
    return this.child.signalCode;
  }

  signalCommand(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Returns false if no process is left. */
  kill(signal: NodeJS.Signals | 0): boolean {
    const { pid } = this.child;
    try {
      return pid !== undefined && process.kill(this.hasGroup ? -pid : pid, signal);
    } catch {
      return false;
    }
  }

  /** Sends SIGTERM, and SIGKILL to the processes that are left after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    const deadline = performance.now() + graceMs;
    for (let isAlive = this.kill('SIGTERM'); isAlive; isAlive = this.kill(0)) {
      if (performance.now() >= deadline) return void this.kill('SIGKILL');
      await setTimeout(POLL_MS);
    }
  }

  /** Ends the watchdog. */
  release(): void {
    this.watchdog?.stdin?.end('\n');
  }
}
