import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { createAncestors } from '../tenants/actions.ts';
import { Kept } from '../terminal.test-helper.ts';
import { traverse } from '../znodes/traverse.ts';

/** More than one window of reads. */
const PARENTS = Array.from({ length: 300 }, (_, i) => `/t/${String(i).padStart(3, '0')}`);
const IN_ORDER = ['/t', ...PARENTS.flatMap((parent) => [parent, `${parent}/leaf`])];
const DEEP = '/d'.repeat(60);
const ROUND_TRIPS_MAX = 30;

const server = await startServer();
const zk = await connect(server.connectString);
let roundTrips = 0;

function onFrames(socket: Socket, onFrame: (frame: Buffer) => void): void {
  let input = Buffer.alloc(0);
  socket.on('error', () => socket.destroy());
  socket.on('data', (chunk: Buffer) => {
    input = Buffer.concat([input, chunk]);
    while (input.length >= 4 && input.length >= 4 + input.readInt32BE()) {
      const length = 4 + input.readInt32BE();
      onFrame(input.subarray(0, length));
      input = input.subarray(length);
    }
  });
}

/** Holds the replies until every request has one, as a long link does, and counts those turns. */
const proxy = createServer({ noDelay: true }, (client) => {
  const upstream = createConnection({ host: '127.0.0.1', port: server.port, noDelay: true });
  const held: Buffer[] = [];
  let requests = 0;
  onFrames(client, (frame) => {
    if (requests++ === 0) roundTrips++;
    upstream.write(frame);
  });
  onFrames(upstream, (frame) => {
    if (held.push(frame) < requests) return;
    requests = 0;
    client.write(Buffer.concat(held.splice(0)));
  });
  client.on('close', () => upstream.destroy());
  upstream.on('close', () => client.end());
});

const address = (): string => `127.0.0.1:${(proxy.address() as AddressInfo).port}`;

async function counted(line: string, max = ROUND_TRIPS_MAX): Promise<string> {
  roundTrips = 0;
  const { code, out, err } = await runWithStdio(
    line.split(' ').toSpliced(1, 0, '--server', address()),
  );
  expect(code, err).toBe(0);
  expect(roundTrips).toBeGreaterThan(1);
  expect(roundTrips).toBeLessThanOrEqual(max);
  return out;
}

beforeAll(async () => {
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  await Promise.all(IN_ORDER.map((path) => zk.create(path, 'text')));
  await zk.createRecursive(DEEP, '');
});

afterAll(async () => {
  proxy.close();
  await zk.close();
  await server.close();
});

it.each(['find /t', 'find /t --contains text'])(
  '%s reads ahead, and keeps the order',
  async (line) => {
    expect(await counted(line)).toBe(`${IN_ORDER.join('\n')}\n`);
  },
);

it.each([
  'tree /t',
  'du /t',
  'du /t --memory',
  'ls -l /t',
  'acl -r /t',
  'dump /t',
  'diff /t /t',
  'shell ls -R /t',
  'shell setAcl -R /t world:anyone:cdrwa',
  'shell setquota -n 5 DEEP',
  'create -p /createdDEEP data',
  'set -c /setDEEP data',
])('%s needs no round trip for each znode', async (line) => {
  await counted(line.replace('DEEP', DEEP));
});

it('mv carries a quota to a deep path in as few round trips', async () => {
  const roundTripsTo = async (parent: string): Promise<number> => {
    await zk.create('/limited', '');
    await zk.createRecursive(parent, '');
    await zk.setQuota('/limited', { count: 5 });
    await counted(`mv /limited ${parent}/copy`, Number.POSITIVE_INFINITY);
    expect(await zk.getQuota(`${parent}/copy`)).not.toBeNull();
    return roundTrips;
  };
  const shallow = await roundTripsTo('/moved');
  expect(await roundTripsTo(`/moved${DEEP}`)).toBeLessThan(shallow + ROUND_TRIPS_MAX);
});

it("a tenant policy's parents are created together", async () => {
  const client = await connect(address());
  const paths = { [`/tenants${DEEP}/shop`]: { access: {} } };
  roundTrips = 0;
  await createAncestors(client, { tenants: [], paths }, new Kept().terminal);
  await client.close();
  expect(roundTrips).toBeLessThanOrEqual(ROUND_TRIPS_MAX);
  expect(await zk.getChildren(`/tenants${DEEP}`)).toEqual([]);
});

it('a traversal that ends early has read only one window', async () => {
  let reads = 0;
  const counting = {
    getChildrenWithStat: (path: string) => {
      reads++;
      return zk.getChildrenWithStat(path);
    },
  };
  for await (const { depth } of traverse(counting as typeof zk, '/t')) if (depth === 1) break;
  expect(reads).toBe(1 + 256);
});
