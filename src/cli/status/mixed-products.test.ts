import { expect, it } from 'vitest';
import { NOT_SERVING } from '../../server/admin/four-letter/words.ts';
import { assess } from '../../server/health/ensemble/assess.ts';
import { HEALTHY, serviceState } from '../../server/health/service-state.ts';
import { probe } from './probe.ts';

type Server = (word: string) => string;

const fail = (code: string): never => {
  throw Object.assign(new Error(code), { code });
};
const zooKeeper =
  (mode: string, version = '3.8.0'): Server =>
  (word) =>
    word === 'srvr' ? `Zookeeper version: ${version}-5a02a05\nMode: ${mode}\n` : '';
const withoutLeader =
  (other: Server): Server =>
  (word) =>
    word === 'srvr' ? `${NOT_SERVING}\n` : other(word);
const quoll = (version = '0.12.0') => {
  const service = serviceState({ ...HEALTHY, hasLeader: false });
  const report = { version: `3.9.0-quoll-${version}`, service, ensemble: null };
  return withoutLeader(() => JSON.stringify(report));
};
const HIDING = withoutLeader(() => 'hlth is not executed because it is not in the whitelist.\n');
const CLOSING = withoutLeader(() => '');

async function findingsOf(...servers: Server[]) {
  const members = [];
  for (const [i, answer] of servers.entries()) {
    const host = { ask: async (_: unknown, word: string) => answer(word) };
    members.push({ ...(await probe(host, { host: 'zk', port: 2181 })), id: i + 1 });
  }
  const voters = members.map(({ id }) => ({ id, weight: 1, group: 0 }));
  const quorum = { voters, hierarchical: false, electionSize: 0, writeSize: 0 };
  return assess({ members, quorum }).findings;
}

it.each([
  ['serves', [quoll(), zooKeeper('leader'), zooKeeper('follower')], 'server 2, server 3'],
  ['has lost its quorum', [quoll(), HIDING, CLOSING], 'server 3'],
  ['resets connections', [HIDING, HIDING, withoutLeader(() => fail('ECONNRESET'))], 'server 3'],
])('names the choices beside a ZooKeeper that %s, and no others', async (_, servers, names) => {
  const findings = await findingsOf(...servers);
  expect(findings.find(({ code }) => code === 'mixed-products')).toMatchObject({
    message: expect.stringContaining(`ZooKeeper runs on ${names}, and Quoll on server 1`),
    advice: expect.stringMatching(/at once.*cancel-take-over/),
  });
  const others = findings.filter(({ severity }) => severity !== 'note');
  for (const { advice } of others) expect(advice).toMatch(/cancel-take-over|First end the mix/);
  expect(findings.map(({ code }) => code)).not.toContain('mixed-versions');
});

it('takes no Quoll server that hangs or exits for ZooKeeper', async () => {
  const answers = [`${NOT_SERVING}\n`, ''];
  const exiting = () => answers.shift() ?? fail('ECONNREFUSED');
  const findings = await findingsOf(
    quoll(),
    withoutLeader(() => fail('ETIMEDOUT')),
    exiting,
  );
  expect(findings.map(({ code }) => code)).not.toContain('mixed-products');
});

it.each([[[quoll(), quoll('0.11.0')]], [[zooKeeper('leader'), zooKeeper('follower', '3.9.5')]]])(
  'advises a rolling upgrade within one product',
  async (servers) => {
    const codes = (await findingsOf(...servers)).map(({ code }) => code);
    expect(codes.filter((code) => code.startsWith('mixed'))).toEqual(['mixed-versions']);
  },
);
