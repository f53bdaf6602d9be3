import { afterEach, expect, it, vi } from 'vitest';
import { loadProcessConfig } from '../configuration/load-config.ts';
import { checkNetwork } from './preflight-network.ts';

const LINES = 'server.1=a:2888:3888\nserver.2=b:2888:3888|c:2888:3888\nserver.3=[fd::3]:2888:3888';

afterEach(() => vi.useRealTimers());

/** The preflight of server 1. `ports` has error codes by address; `lines` are those of server 2. */
async function check(ports: Record<string, string>, lines: string | null = LINES) {
  vi.useFakeTimers();
  const files = { 'zoo.cfg': `dataDir=/d\nmultiAddress.enabled=true\n${LINES}`, '/d/myid': '1' };
  const typed = { flags: [], definitions: [] };
  const { config } = loadProcessConfig('zoo.cfg', typed, (path) => files[path] ?? '');
  const closed: string[] = [];
  const connect = ({ host, port }, open, failed) => {
    const code = ports[`${host}:${port}`];
    const destroy = () => closed.push(`${host}:${port}`);
    // The stream has no method with which to send.
    if (code === undefined) open({ destroy });
    else if (code !== 'silent') failed(Object.assign(new Error(`connect ${code}`), { code }));
    return destroy;
  };
  const client = {
    ask: async () => 'Zookeeper version: 3.9.3\nMode: follower\n',
    async readConfig({ host }) {
      if (host !== 'b') return { text: LINES, sessionId: 3n << 56n };
      if (lines === null) throw new Error('authentication required');
      return { text: `${lines}\nversion=100000000`, sessionId: 2n << 56n };
    },
  };
  const result = checkNetwork(config, { network: { connect }, clientOf: async () => client });
  // Not all timers: a server of an earlier test file may still repeat its own in this process.
  await vi.advanceTimersByTimeAsync(5_000);
  const { warnings, notChecked } = await result;
  return { warnings: warnings.map(({ what }) => what), notChecked: notChecked.join('\n'), closed };
}

it('connects to every quorum address and gossip port, and closes', async () => {
  const { warnings, closed } = await check({});
  expect(closed).toEqual(['b:2888', 'c:2888', 'b:3888', 'fd::3:2888', 'fd::3:3888']);
  expect(warnings).toEqual([]);
});

it.each(['silent', 'EHOSTUNREACH'])('warns of a port that is %s', async (code) => {
  const { warnings } = await check({ 'c:2888': code });
  expect(warnings).toEqual([expect.stringContaining('quorum port of server 2 (c:2888)')]);
});

it('lists a refusal and unreadable lines as not checked', async () => {
  const { warnings, notChecked } = await check({ 'b:2888': 'ECONNREFUSED' }, null);
  expect(notChecked).toMatch(/b:2888.*refuses.*\nthe server lines of server 2.*\nUDP/);
  expect(warnings).toEqual([]);
});

it('names a line that only another server has', async () => {
  const { warnings } = await check({}, `${LINES}\nserver.4=d:2888:3888:observer`);
  expect(warnings).toEqual([expect.stringMatching(/no server.4, but server 2 has server.4=d:/)]);
});

it("accepts a server's own bind address, client ports and Java's IPv6 format", async () => {
  const lines = LINES.replace(/=b.*/, '=0.0.0.0:1:2;2181').replace('::', ':0:0:0:0:0:0:');
  expect((await check({}, lines)).warnings).toEqual([]);
});
