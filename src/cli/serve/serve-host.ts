import { setServerFlags } from '../../common/io/node/process/v8-flags.ts';
import { pendingOutput } from '../../common/io/node/sockets/pending-output.ts';
import { startServer } from '../../entry/server.ts';
import { SHUTDOWN_MESSAGE } from '../signals.ts';
import { isDetached, type Terminal } from '../terminal.ts';
import { dumpOnSigquit } from './diagnostic-dump.ts';
import { createLogger } from './logging.ts';
import type { ServeHost } from './serve.ts';

/** The handle by which a process refers to itself. */
const CURRENT_PROCESS = -1;

export type Terminate = (code: number) => void;

type Execve = (file: string, args: string[], env: object) => never;

/** Shorter than the linger of `run-process.ts`, whose exit would wait for a blocked thread. */
const OUTPUT_MS_MAX = 900;

/** Only on Windows, and only with the optional koffi. */
let terminate: Terminate | null = null;

/** Ends a server that has closed its data, although its output or a DNS lookup is blocked. */
export function exitDespiteBlockedThreads(code: number): void {
  setTimeout(() => exit(code, pendingOutput.writes > 0 || isResolving()), OUTPUT_MS_MAX).unref();
}

/** A lookup cannot be cancelled. This also sees those of libraries, such as the S3 client. */
function isResolving(): boolean {
  return process.getActiveResourcesInfo().some((name) => /^Get(Addr|Name)InfoReq/.test(name));
}

/** Node.js joins its threads on exit, so `process.exit` waits for one that is blocked. */
function exit(code: number, isThreadBlocked: boolean): never {
  if (isThreadBlocked && process.pid === 1) {
    // A container's first process ignores its own signals. Node.js has execve from 22.15.
    const { execPath, execve } = process as NodeJS.Process & { execve?: Execve };
    execve?.(execPath, [execPath, '-e', `process.exit(${code})`], {});
  } else if (isThreadBlocked) {
    terminate?.(code);
    process.removeAllListeners('SIGTERM');
    // systemd takes SIGTERM for a clean exit, and would not restart a server that has failed.
    process.kill(process.pid, code === 0 ? 'SIGTERM' : 'SIGKILL');
  }
  return process.exit(code);
}

/** Serving in this process, with its signals. */
export function processHost(terminal: Terminal): ServeHost {
  return {
    terminal,
    isDetached: isDetached(),
    createLogger: (config) =>
      createLogger({
        level: config.logLevel,
        format: config.logFormat,
        isTerminal: process.stderr.isTTY === true,
        colours: terminal.errColours,
        fd: 2,
      }),
    startServer: async (config, logger, stopped) => {
      const onStatus = dumpOnSigquit(logger);
      if (process.platform === 'win32') terminate = await loadTerminate().catch(() => null);
      // Only after everything has loaded, or V8 would reject the code cache of Node's modules.
      const tuneV8 = (): void => setServerFlags('tuned');
      const deps = { logger, stopped, tuneV8, onStatus };
      return startServer(config, { ...deps, opensHttpByDefault: true, waitsForSpace: true });
    },
    onSignal: (callback) => {
      for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, callback);
      // The parent that started this server with an IPC channel, as quoll ensemble does, has
      // exited.
      process.on('disconnect', () => callback('disconnect'));
      process.on('message', (message) => message === SHUTDOWN_MESSAGE && callback('SIGTERM'));
      process.channel?.unref();
    },
    onReload: (callback) => void process.on('SIGHUP', callback),
    onUncaught: (callback) => void process.on('uncaughtException', callback),
    exit: (code) => exit(code, isResolving()),
  };
}

/** Ends this process without waiting for its threads. A signal would always give exit code 1. */
async function loadTerminate(): Promise<Terminate> {
  const kernel = (await import('koffi')).default.load('kernel32.dll');
  const terminate = kernel.func('int __stdcall TerminateProcess(intptr_t, uint32_t)');
  return (code) => void terminate(CURRENT_PROCESS, code);
}
