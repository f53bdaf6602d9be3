import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { integerParser } from '../connection/servers.ts';
import { bench } from '../znodes/bench.ts';
import { znodeAction } from '../znodes/run.ts';
import { examples } from './znodes.ts';

const HELP = `
Writes and reads one temporary znode below the path, which is / by default: first one request at a
time, then --concurrency at a time. This loads the ensemble, and may slow its other clients.
${examples('quoll bench --server zk1:2181', 'quoll bench /sandbox --seconds 20 --size 10000')}`;

export function registerBench(program: Command, context: CommandContext): void {
  const command = program
    .command('bench [path]')
    .description('measure latency and throughput for a few seconds')
    .option('--seconds <n>', 'total duration', integerParser(1, 120), 8)
    .option('--concurrency <n>', 'requests in flight', integerParser(1, 1_000), 64)
    .option('--size <bytes>', 'data per request', integerParser(0, 1_000_000), 100)
    .addHelpText('after', HELP);
  znodeAction(command, context, bench);
}
