// zkload, compiled at need, and its results as numbers.
import { spawnSync } from 'node:child_process';
import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { launch } from '../../test/lib/commands.mjs';
import { measured } from './processes.mjs';
import { kernelShare } from './stats.mjs';

const SOURCES = ['zkload.c', 'zkload.h', 'zkload-setup.h', 'zkload-tls.h'];

function modifiedMs(file) {
  return statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/** Returns the path of the compiled generator. */
export function compileGenerator(outDir, { tls = false } = {}) {
  mkdirSync(outDir, { recursive: true });
  const binary = join(outDir, tls ? 'zkload-tls' : 'zkload');
  const newest = Math.max(...SOURCES.map((name) => modifiedMs(join(import.meta.dirname, name))));
  if (modifiedMs(binary) > newest) return binary;
  const args = ['-O2', '-Wall', '-Wextra', '-o', binary, join(import.meta.dirname, 'zkload.c')];
  if (tls) args.push('-DZKLOAD_TLS', '-lssl', '-lcrypto');
  const { error, status } = spawnSync('cc', args, { stdio: 'inherit' });
  if (error?.code === 'ENOENT')
    throw new Error('No C compiler: the load generator needs cc (on Debian: apt install gcc).');
  if (error ?? status !== 0) throw new Error('cc could not compile bench/lib/zkload.c');
  return binary;
}

/** `ops_s=1 errors=0 p50=2 …` as an object. */
export function parseResult(line) {
  const fields = Object.fromEntries(
    line
      .trim()
      .split(' ')
      .map((field) => field.split('=')),
  );
  if (fields.ops_s === undefined) throw new Error(`zkload printed ${JSON.stringify(line)}`);
  return {
    opsPerSecond: Number(fields.ops_s),
    errors: Number(fields.errors),
    p50Us: Number(fields.p50),
    p99Us: Number(fields.p99),
    p999Us: Number(fields.p999),
    maxUs: Number(fields.max),
    generatorCpuSeconds: Number(fields.cpu),
    ...(fields.user && { serverCpu: { user: Number(fields.user), system: Number(fields.system) } }),
  };
}

export class Generator {
  constructor(binary) {
    this.binary = binary;
  }

  /** Starts a load; `interrupt` ends it early, `result` holds its figures. */
  start(args) {
    const child = launch([this.binary, '-q', ...args.map(String)], measured);
    const output = readText(child.stdout);
    const result = child.ended.then(({ code }) => {
      // 1 says that some replies were errors: they are in the figures.
      if (code !== 0 && code !== 1) throw new Error(`zkload ${args.join(' ')} ended with ${code}`);
      return output;
    });
    return { result, interrupt: () => child.kill('SIGINT') };
  }

  /** Runs a load to its end. CPU shares count cores: 1 is one core all the time. */
  async measure(args, { seconds, warmupSeconds, pids }) {
    const servers = pids.flatMap((pid) => ['-P', pid]);
    const text = await this.start(['-t', seconds, '-w', warmupSeconds, ...servers, ...args]).result;
    const sample = parseResult(text);
    sample.generatorCores = sample.generatorCpuSeconds / seconds;
    if (sample.serverCpu) {
      sample.serverCores = (sample.serverCpu.user + sample.serverCpu.system) / seconds;
      sample.kernelShare = kernelShare(sample.serverCpu);
    }
    return sample;
  }

  /** Creates `keys` znodes of 100 bytes under /zkload; returns how long it took. */
  async createKeys(address, keys) {
    const started = performance.now();
    await this.start(['-s', '-c', 1, '-k', keys, address]).result;
    return performance.now() - started;
  }
}
