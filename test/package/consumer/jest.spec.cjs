// Runs under Jest without a configuration file.
const { mkdtempSync } = require('node:fs');
const { connect, NoNodeError } = require('quoll');
const embedded = require('quoll/server');
const { startEnsemble, startServer } = require('quoll/testing');

test.each([
  ['in memory', () => startServer()],
  ['on disk', () => startServer({ data: 'directory' })],
  ['ensemble', () => startEnsemble(3)],
  ['embedded', () => embedded.startServer({ dataDir: mkdtempSync('data-'), clientPort: 0 })],
])(
  '%s',
  async (_, start) => {
    const server = await start();
    const zk = await connect(server.connectString);
    await zk.create('/a', Buffer.from('b'));
    await server.expire?.(zk);
    await server.restart?.(1);
    expect((await zk.getData('/a', { as: 'string' })).data).toBe('b');
    await expect(zk.getData('/none')).rejects.toBeInstanceOf(NoNodeError);
    await zk.close();
    await server.close();
  },
  300_000,
);
