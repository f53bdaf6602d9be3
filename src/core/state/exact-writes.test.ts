import { describe, expect, it } from 'vitest';
import { Err, Op } from '../../common/protocol/constants.ts';
import { ERR_GUARDED, GuardAction, NO_VERSION } from '../../common/protocol/exact.ts';
import { LEVEL_SUPPORTED, Level } from './ensemble.ts';
import { copyBySnapshot, Harness, type HarnessClient, stateAt } from './harness.test-helper.ts';
import { Identities } from './identities.ts';

const ALICE = [{ perms: 31, scheme: 'digest', id: 'alice:hash' }];

function start(level = LEVEL_SUPPORTED) {
  const harness = new Harness(stateAt(level));
  const [holder, other] = [harness.open(), harness.open()];
  holder.identities = new Identities([{ scheme: 'digest', id: 'alice:hash' }]);
  return { harness, holder, other };
}

function guard(
  client: HarnessClient,
  path: string,
  action: number = GuardAction.blockWrites,
  label = 'undo',
) {
  return client.send({ opcode: Op.guard, path, action, label }).error;
}

describe('an exact write', () => {
  const stat = { newVersion: 7, aversion: 3, counter: 500_000, ctime: 11, mtime: 12 };

  it("creates a znode with its numbers and times, and leaves the parent's counter", () => {
    const { harness, holder } = start();
    holder.send({ opcode: Op.createExact, path: '/a', ...stat });
    const { zxid } = holder.send({ opcode: Op.createExact, path: '/a/b' });
    expect(harness.stat('/a')).toMatchObject({ version: 7, aversion: 3, ctime: 11, mtime: 12 });
    expect(harness.stat('/a')?.pzxid).toBe(zxid);
    expect(holder.create('/a/s-', '', 2).changes).toEqual(['created /a/s-0000500000']);
  });

  it('raises, and never lowers', () => {
    const { harness, holder } = start();
    holder.send({ opcode: Op.createExact, path: '/a', ...stat });
    const before = harness.stat('/a');
    const lower = { newVersion: 6, aversion: 2, counter: 9 };
    expect(holder.send({ opcode: Op.setExact, path: '/a', ...lower }).changes).toEqual([]);
    expect(harness.stat('/a')).toEqual(before);
    holder.send({ opcode: Op.setExact, path: '/a', ...lower, counter: 600_000 });
    expect(harness.stat('/a')).toMatchObject({ version: 7, cversion: 1_200_000, mtime: 12 });
  });

  it('needs ADMIN to raise, and replays as malformed below its level', () => {
    const { other } = start();
    other.create('/a', '', 0, [{ perms: 15, scheme: 'world', id: 'anyone' }]);
    expect(other.send({ opcode: Op.setExact, path: '/a', counter: 9 }).error).toBe(Err.noAuth);
    const early = start(3).holder.send({ opcode: Op.createExact, path: '/a' });
    expect(early.error).toBe(Err.marshallingError);
  });
});

describe('a guard', () => {
  it('blocks other sessions, but not the end of a session or a sibling', () => {
    const { harness, holder, other } = start();
    for (const path of ['/p', '/p/a']) other.create(path);
    other.create('/p/a/e', '', 1);
    expect(guard(holder, '/p/a')).toBe(Err.ok);
    expect(other.create('/p/a/s-', '', 2).error).toBe(ERR_GUARDED);
    expect(other.send({ opcode: Op.removeRecursive, path: '/p' }).error).toBe(ERR_GUARDED);
    expect([other.create('/p/ab').error, other.create('/p/a', '', 2).error]).toEqual([0, 0]);
    expect(holder.create('/p/a/b').error).toBe(Err.ok);
    other.close();
    expect(harness.children('/p/a')).toEqual(['b']);
  });

  it('keeps containers in and above it, and outlives its session and a snapshot', () => {
    const { harness, holder, other } = start();
    holder.send({ opcode: Op.createExact, path: '/box', flags: 4, counter: 1 });
    guard(holder, '/box/missing');
    holder.close();
    const copy = new Harness(copyBySnapshot(harness.state));
    expect(copy.digest).toBe(harness.digest);
    expect(copy.state.guards).toMatchObject([{ path: '/box/missing', isSessionOpen: false }]);
    expect(copy.reap('/box').error).toBe(ERR_GUARDED);
    expect(guard(other, '/box', GuardAction.release)).toBe(Err.ok);
    expect(harness.reap('/box').error).toBe(Err.ok);
  });

  it('cannot be set or released by a client that lacks ADMIN on one znode', () => {
    const { holder, other } = start();
    holder.create('/open');
    holder.create('/open/secret', '', 0, ALICE);
    expect([guard(other, '/'), guard(other, '/open')]).toEqual([Err.noAuth, Err.noAuth]);
    expect(guard(other, '/open/secret/new')).toBe(Err.noAuth);
    expect(guard(holder, '/open')).toBe(Err.ok);
    expect(guard(other, '/open', GuardAction.release)).toBe(Err.noAuth);
  });

  it('passes to a second run of the same command, which fences the first', () => {
    const { holder, other } = start();
    guard(holder, '/a');
    expect(guard(other, '/a', GuardAction.blockWrites, 'cp')).toBe(ERR_GUARDED);
    expect(guard(other, '/a')).toBe(Err.ok);
    expect(guard(holder, '/a', GuardAction.check)).toBe(Err.badVersion);
    expect(holder.create('/a').error).toBe(ERR_GUARDED);
  });

  /** Sets guards in a new session, which then ends, and returns how many it got. */
  function hoard(harness: Harness, address: string, user = '', padding = ''): number {
    const client = harness.open();
    client.identities = new Identities([
      { scheme: 'ip', id: address },
      { scheme: 'digest', id: `${user}:hash` },
    ]);
    const first = harness.state.guards.length;
    let count = 0;
    while (guard(client, `/g${first + count}${padding}`) === Err.ok) count++;
    expect(guard(client, `/more${padding}`)).toBe(Err.quotaExceeded);
    client.send({ opcode: Op.closeSession });
    return count;
  }

  it('is refused to a client with a quarter of all, and to an address with half', () => {
    const { harness } = start();
    const clients = ['a', 'a', 'a x', 'a y', 'b', 'c', 'd'].map((one) => one.split(' '));
    const counts = clients.map(([address, user]) => hoard(harness, address, user));
    expect(counts).toEqual([64, 0, 64, 0, 64, 64, 0]);
  });

  it('divides the room for long paths in the same way', () => {
    const { harness } = start();
    const clients = ['a', 'a x', 'a y', 'b'].map((one) => one.split(' '));
    const counts = clients.map(([address, user]) =>
      hoard(harness, address, user, 'x'.repeat(30_000)),
    );
    expect(counts).toEqual([2, 2, 0, 2]);
  });

  it('is refused to a named tenant with half of all', () => {
    const { harness, other } = start();
    other.identities = new Identities([{ scheme: 'super', id: '' }]);
    const policy = { tenants: [{ name: 'web', members: ['ip:10.1.0.0/16'] }], paths: {} };
    expect(other.send({ opcode: Op.setPolicy, policy }).error).toBe(Err.ok);
    const addresses = ['10.1.0.1', '10.1.0.2', '10.1.0.3', '10.2.0.1'];
    expect(addresses.map((address) => hoard(harness, address))).toEqual([64, 64, 0, 64]);
  });
});

describe.each([
  [Level.skipsAnyVersion - 1, -1],
  [Level.skipsAnyVersion, 0],
])('replays feature level %i, where the version after -2 is %i', (level, next) => {
  const path = '/a';
  const setData = { opcode: Op.setData, path, version: -2 };
  const setExact = { ...setData, opcode: Op.setExact, hasData: true, newVersion: NO_VERSION };
  it.each([
    ['setData', 'version', setData],
    ['a multi', 'version', { opcode: Op.multi, ops: [setData] }],
    ['setExact', 'version', setExact],
    ['setACL', 'aversion', { ...setData, opcode: Op.setACL, acl: ALICE }],
  ] as const)('for %s', (_name, field, write) => {
    const { harness, holder } = start(level);
    holder.send({ opcode: Op.createExact, path, newVersion: -2, aversion: -2 });
    expect(holder.send(write).error).toBe(Err.ok);
    expect(harness.stat(path)?.[field]).toBe(next);
  });
});
