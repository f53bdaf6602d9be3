import { type ChildProcess, execFile } from 'node:child_process';
import { once } from 'node:events';
import type { CommandProcesses, StartCommand } from './process-group.ts';

/** PROCESS_TERMINATE and PROCESS_SET_QUOTA, which the assignment to a job needs. */
const PROCESS_ACCESS = 0x101;
/** JOBOBJECT_EXTENDED_LIMIT_INFORMATION: its class, its size and the offset of LimitFlags. */
const LIMITS = { class: 9, bytes: process.arch === 'ia32' ? 112 : 144, flagsOffset: 16 };
const KILL_ON_JOB_CLOSE = 0x2000;
const TASKKILL_MS_MAX = 5_000;

/** A job object. Windows ends its processes when this process exits, unless it was released. */
interface Job {
  add(pid: number): void;
  terminate(): void;
  release(): void;
}

/** Node.js cannot start a batch file such as npm.cmd; cross-spawn quotes its arguments for that. */
export async function loadWindowsStarter(): Promise<StartCommand> {
  const { default: spawn } = await import('cross-spawn');
  // koffi is optional. Without it, taskkill still finds the processes whose parents are running.
  const job = await createJob().catch(() => null);
  return (program, args, env) => supervise(spawn(program, args, { stdio: 'inherit', env }), job);
}

function supervise(child: ChildProcess, job: Job | null): CommandProcesses {
  if (child.pid !== undefined) job?.add(child.pid);
  return {
    exitCode: once(child, 'exit').then(([code]) => code ?? 1),
    endedBy: null,
    // The console sends Ctrl-C to the command too. A forwarded signal would kill it at once.
    signalCommand: () => {},
    kill: () => {},
    stop: async (graceMs) => {
      // taskkill also finds a process that the command started before it was added to the job.
      if (child.exitCode === null) await killTree(child, job ? graceMs : TASKKILL_MS_MAX);
      job?.terminate();
      child.kill();
    },
    release: () => job?.release(),
  };
}

function killTree({ pid }: ChildProcess, timeoutMs: number): Promise<void> {
  // Windows would look for a bare name in the working directory first.
  const { SystemRoot = 'C:\\Windows' } = process.env;
  const program = `${SystemRoot}\\System32\\taskkill.exe`;
  const options = { timeout: Math.max(Math.ceil(timeoutMs), 1) };
  return new Promise((resolve) => {
    execFile(program, ['/pid', `${pid}`, '/t', '/f'], options, () => resolve());
  });
}

async function createJob(): Promise<Job> {
  const kernel = (await import('koffi')).default.load('kernel32.dll');
  const create = kernel.func('void * __stdcall CreateJobObjectW(void *, void *)');
  const set = kernel.func('int __stdcall SetInformationJobObject(void *, int, void *, uint32_t)');
  const open = kernel.func('void * __stdcall OpenProcess(uint32_t, int, uint32_t)');
  const assign = kernel.func('int __stdcall AssignProcessToJobObject(void *, void *)');
  const terminate = kernel.func('int __stdcall TerminateJobObject(void *, uint32_t)');
  const close = kernel.func('int __stdcall CloseHandle(void *)');
  const job: unknown = create(null, null);
  const setFlags = (flags: number): boolean => {
    const limits = Buffer.alloc(LIMITS.bytes);
    limits.writeUInt32LE(flags, LIMITS.flagsOffset);
    return set(job, LIMITS.class, limits, limits.length) !== 0;
  };
  if (!setFlags(KILL_ON_JOB_CLOSE)) throw new Error('cannot create a job object');
  return {
    add: (pid) => {
      const handle: unknown = open(PROCESS_ACCESS, 0, pid);
      assign(job, handle);
      close(handle);
    },
    terminate: () => void terminate(job, 1),
    release: () => void (setFlags(0) && close(job)),
  };
}
