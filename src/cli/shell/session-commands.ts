import { CommandError } from '../exit-code.ts';
import type { Invocation, ShellCommands } from './command.ts';

const ADD_WATCH_USAGE =
  '[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE';
const SELECTIONS = { c: 'children', d: 'data', p: 'persistent', r: 'recursive' } as const;

export const SESSION_COMMANDS: ShellCommands = {
  addWatch: { usage: ADD_WATCH_USAGE, options: 'm:', operandsMin: 1, run: addWatch },
  removewatches: {
    usage: 'path [-c|-d|-a] [-l]',
    options: 'c d p r a l',
    operandsMin: 1,
    run: ({ zk, path, options, watches }) => {
      const selected = Object.entries(SELECTIONS).find(([letter]) => options.has(letter));
      return watches.remove(zk, path, selected?.[1] ?? 'any');
    },
  },
  addauth: {
    usage: 'scheme auth',
    operandsMin: 1,
    operandsMax: 2,
    run: ({ zk, operands: [scheme = '', auth = ''] }) => zk.addAuth(scheme, auth),
  },
  whoami: {
    usage: '',
    operandsMin: 0,
    run: async ({ zk, output }) => {
      const lines = (await zk.whoAmI()).map(({ scheme, id }) => `${scheme}: ${id}`);
      output.line(['Auth scheme: User', ...lines].join('\n'));
    },
  },
  getEphemerals: {
    usage: 'path',
    operandsMin: 0,
    operandsMax: 1,
    run: async ({ zk, operands, output }) =>
      output.line(`[${(await zk.getEphemerals(operands[0])).join(', ')}]`),
  },
  sync: {
    usage: 'path',
    operandsMin: 1,
    run: async ({ zk, path, output }) => {
      await zk.sync(path);
      output.line('Sync is OK');
    },
  },
  close: { usage: '', operandsMin: 0, run: ({ zk }) => zk.close() },
};

async function addWatch({ zk, path, options, watches }: Invocation): Promise<void> {
  const mode = options.get('m')?.toUpperCase() ?? 'PERSISTENT_RECURSIVE';
  const recursive = mode === 'PERSISTENT_RECURSIVE';
  if (!recursive && mode !== 'PERSISTENT') throw new CommandError(`addWatch ${ADD_WATCH_USAGE}`);
  await zk.watch(path, { recursive, onEvent: watches.onEvent });
  watches.added(recursive ? 'recursive' : 'persistent', path);
}
