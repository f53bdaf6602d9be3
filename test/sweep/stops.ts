/** The ways to stop a command at one of its writes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { vi } from 'vitest';
import { runWithStdio } from '../../src/cli/stdio.test-helper.ts';
import { Kept } from '../../src/cli/terminal.test-helper.ts';
import { Client } from '../../src/client/client.ts';
import type { SweepTestbed } from './testbed.ts';

export const BIN: string = fileURLToPath(new URL('../../dist/quoll.cjs', import.meta.url));

/**
 * - `interrupt`: Ctrl-C while the write is under way
 * - `kill`: SIGKILL before the write, and so after the one before
 * - `failure`: the server applies the write and its reply is lost; a write to a file gets EIO
 */
export const WAYS = ['interrupt', 'kill', 'failure'] as const;

export interface Stop {
  /** The number of the write, from 1. The command is not stopped at 0. */
  readonly at: number;
  readonly how: (typeof WAYS)[number];
}

export interface Stopped {
  /** Null if a signal has ended the command. */
  readonly code: number | null;
  readonly text: string;
  readonly writes: number;
}

export type Stopper = (testbed: SweepTestbed, args: string[], stop: Stop) => Promise<Stopped>;

/**
 * Runs the command in this process. A killed command loses its connections, while its sessions stay
 * open. Whatever it prints or does to files afterwards is discarded.
 */
export async function atServerWrite(
  { relay, files }: SweepTestbed,
  args: string[],
  { at, how }: Stop,
  kept: Kept = new Kept(),
): Promise<Stopped> {
  const clients = new Set<Client>();
  const { connected } = Client.prototype;
  Client.prototype.connected = function (this: Client, ...options) {
    clients.add(this);
    return connected.apply(this, options);
  };
  const others = process.listeners('SIGINT');
  let writes = 0;
  let textAtKill: string | null = null;
  relay.onWrite = () => {
    if (++writes !== at) return 'pass';
    if (how !== 'interrupt') return how === 'kill' ? 'drop' : 'loseReply';
    return survivesInterrupt(others) ? 'pass' : 'loseReply';
  };
  relay.onCut = () => {
    if (how === 'failure') return;
    textAtKill = kept.out + kept.err;
    cpSync(files, `${files}.killed`, { recursive: true });
    relay.proxy.refuse();
    for (const client of clients) void client.close();
  };
  try {
    const { code, out, err } = await runWithStdio(args, { kept });
    if (textAtKill === null) return { code, text: out + err, writes };
    rmSync(files, { recursive: true });
    renameSync(`${files}.killed`, files);
    return { code: null, text: textAtKill, writes };
  } finally {
    Client.prototype.connected = connected;
    relay.onWrite = () => 'pass';
    relay.proxy.accept();
  }
}

/** Calls the command's SIGINT listeners. False if it has none, or if they raise the signal again. */
export function survivesInterrupt(others: readonly NodeJS.SignalsListener[]): boolean {
  const listeners = process.listeners('SIGINT').filter((one) => !others.includes(one));
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  try {
    for (const listener of listeners) listener('SIGINT');
    return listeners.length > 0 && kill.mock.calls.length === 0;
  } finally {
    kill.mockRestore();
  }
}

/** Runs the built program, because locks and temporary files depend on a process that has ended. */
export const atFileWrite: Stopper = async ({ files }, args, stop) => {
  const env = { QUOLL_SWEEP_STOP: JSON.stringify({ directory: files, ...stop }) };
  const { code, text, report } = await runPreloaded('stop-at-file-write.cjs', env, args);
  return { code, text, writes: report.length };
};

/** `report` is what the preloaded script of this folder has written to descriptor 3. */
export async function runPreloaded(
  script: string,
  env: Record<string, string>,
  args: string[],
): Promise<{ code: number | null; text: string; report: string }> {
  const preload = fileURLToPath(new URL(script, import.meta.url));
  const child = spawn(process.execPath, ['--require', preload, BIN, ...args], {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  });
  const [out, err, report] = [1, 2, 3].map((fd) => {
    const chunks: Buffer[] = [];
    child.stdio[fd]?.on('data', (chunk: Buffer) => chunks.push(chunk));
    return chunks;
  }) as [Buffer[], Buffer[], Buffer[]];
  child.stdout?.on('data', (chunk: Buffer) => chunk.includes('Press Ctrl-C') && child.kill());
  const [code] = await once(child, 'close');
  return { code, text: out.concat(err).join(''), report: report.join('') };
}
