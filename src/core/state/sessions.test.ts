import { describe, expect, it } from 'vitest';
import { utf8Encode } from '../../common/base/utf8.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import { CommandKind } from './command.ts';
import { encodeWrite, openingBody } from './commands.test-helper.ts';
import { copyBySnapshot, Harness, type HarnessClient, stateAt } from './harness.test-helper.ts';
import { ApplyVerdict } from './outcome.ts';

const COUNTER_MAX = 0xffff_ffff;
const EPOCH = 2 ** 32;

const OPENING = {
  kind: CommandKind.openSession,
  high: 0x0312_3456,
  low: 78,
  body: openingBody(6_000, utf8Encode('hash')),
};

function start(): { h: Harness; c: HarnessClient } {
  const h = new Harness();
  return { h, c: h.open() };
}

describe('a session', () => {
  it('opens with a zxid, generation 1 and a unique id under the requested top byte', () => {
    const h = new Harness();
    h.state.zxid = 5 * EPOCH + 6;
    const opening = { ...OPENING, sequence: 77 };
    expect(h.command(opening)).toMatchObject({
      verdict: ApplyVerdict.applied,
      error: 0,
      zxid: 5 * EPOCH + 7,
      generation: 1,
      timeoutMs: 6_000,
    });
    expect(h.session).toEqual([0x0300_0005, 7]);
    expect(h.state.sessions.get(0x0300_0005, 7)).toMatchObject({ timeoutMs: 6_000, sequence: 0 });
  });

  it('never comes back once it is closed, whatever is sent again', () => {
    const h = new Harness();
    h.command(OPENING);
    const [high, low] = h.session;
    const write = { kind: CommandKind.write, high, low, generation: 1 };
    const create = encodeWrite({ opcode: Op.create, path: '/q-', data: '', flags: 2 });
    const writes = [
      { ...write, opcode: Op.create, sequence: 1, body: create },
      { ...write, opcode: Op.closeSession, sequence: 2 },
    ];
    for (const command of writes) expect(h.command(command).error).toBe(Err.ok);
    for (const command of [OPENING, ...writes]) h.command(command);
    expect(h.children('/')).toEqual(['q-0000000000', 'zookeeper']);
    expect(h.state.sessions.get(high, low)).toBeUndefined();
  });

  it('is not opened for the top byte 0xFF, which marks a TTL', () => {
    const refused = { verdict: ApplyVerdict.refused, error: Err.sessionExpired, zxid: 0 };
    expect(new Harness().command({ ...OPENING, high: 0xff00_0000 | 0 })).toMatchObject(refused);
  });

  it('is attached with its password: next generation, new timeout, no zxid', () => {
    const { h, c } = start();
    c.create('/a');
    const zxid = h.state.zxid;
    expect(c.attach(7_000)).toMatchObject({
      verdict: ApplyVerdict.applied,
      error: 0,
      zxid,
      generation: 2,
      timeoutMs: 7_000,
    });
    expect(c.create('/b')).toMatchObject({ verdict: ApplyVerdict.applied, error: 0 });
  });

  it.each(['other', 'has', 'hashh', ''])('is not attached with the password %j', (password) => {
    const { h, c } = start();
    const before = h.digest;
    expect(c.attach(1, utf8Encode(password))).toMatchObject({
      verdict: ApplyVerdict.refused,
      error: Err.sessionExpired,
    });
    expect(h.digest).toBe(before);
  });

  it('is attached once only, however often the command comes', () => {
    const { h, c } = start();
    const { high, low } = c;
    const body = openingBody(7_000, utf8Encode('hash'));
    const attach = { kind: CommandKind.attachSession, high, low, generation: 1, body };
    expect(h.command(attach)).toMatchObject({ verdict: ApplyVerdict.applied, generation: 2 });
    const before = h.digest;
    expect(h.command(attach)).toMatchObject({
      verdict: ApplyVerdict.refused,
      error: Err.sessionMoved,
      generation: 2,
      timeoutMs: 0,
    });
    expect(h.digest).toBe(before);
    expect(h.command({ ...attach, generation: 2 })).toMatchObject({ generation: 3 });
  });

  it.each([
    [3, ApplyVerdict.refused],
    [4, ApplyVerdict.applied],
  ])('replays a close from an older generation at level %i with verdict %i', (level, verdict) => {
    const h = new Harness(stateAt(level));
    const c = h.open();
    c.attach();
    c.generation--;
    expect(c.reject(Op.closeSession, Err.systemError).verdict).toBe(ApplyVerdict.refused);
    const closedSession = verdict === ApplyVerdict.applied;
    expect(c.send({ opcode: Op.closeSession })).toMatchObject({ verdict, closedSession });
    expect(c.resend({ opcode: Op.closeSession }).verdict).toBe(ApplyVerdict.refused);
    expect(h.state.sessions.size).toBe(closedSession ? 0 : 1);
  });

  it('does not reveal its generation without the password', () => {
    const { c } = start();
    c.generation = 0;
    expect(c.attach(1, utf8Encode('other'))).toMatchObject({
      error: Err.sessionExpired,
      generation: 0,
    });
  });

  it('that is gone can’t be attached', () => {
    const { c } = start();
    c.close();
    expect(c.attach()).toMatchObject({ verdict: ApplyVerdict.refused, error: Err.sessionExpired });
  });

  it('closes with its ephemerals, in the order of their creation, under one zxid', () => {
    const { h, c } = start();
    c.create('/p');
    for (const path of ['/p/b', '/c', '/p/a']) c.create(path, '', 1);
    h.open().create('/other', '', 1);
    const { zxid, changes, closedSession } = c.close();
    expect(closedSession).toBe(true);
    expect(changes).toEqual(['deleted /p/b', 'deleted /c', 'deleted /p/a']);
    expect(h.stat('/p')?.pzxid).toBe(zxid);
    expect(h.children('/')).toEqual(['other', 'p', 'zookeeper']);
    expect(c.create('/late')).toMatchObject({
      verdict: ApplyVerdict.refused,
      error: Err.sessionExpired,
    });
  });

  it('expires only in the generation that the leader saw', () => {
    const { h, c } = start();
    c.create('/e', '', 1);
    c.attach();
    const zxid = h.state.zxid;
    const missed = { verdict: ApplyVerdict.refused, closedSession: false, changes: [], zxid };
    expect(c.expire(1)).toMatchObject(missed);
    expect(c.expire(2)).toMatchObject({
      verdict: ApplyVerdict.applied,
      closedSession: true,
      changes: ['deleted /e'],
      zxid: zxid + 1,
    });
    expect(c.expire(2)).toMatchObject({ ...missed, zxid: zxid + 1 });
  });

  it('leaves the digest of a state that never had it', () => {
    const h = new Harness();
    const { sessions } = h.state;
    const c = h.open();
    c.create('/a');
    expect([sessions.digest.high, sessions.digest.low]).not.toEqual([0, 0]);
    c.attach();
    c.close();
    expect([sessions.digest.high, sessions.digest.low]).toEqual([0, 0]);
    expect(h.state.sessions.size).toBe(0);
  });
});

describe('writes run exactly once', () => {
  it('a repeat has no effect, no zxid and no changes', () => {
    const { h, c } = start();
    const write = { opcode: Op.create, path: '/q-', flags: 2 };
    c.send(write);
    const before = h.digest;
    expect(c.resend(write)).toMatchObject({ verdict: ApplyVerdict.repeat, zxid: 2, changes: [] });
    expect(h.digest).toBe(before);
    expect(h.children('/')).toEqual(['q-0000000000', 'zookeeper']);
  });

  it('what follows a gap is refused until the gap is filled', () => {
    const { h, c } = start();
    c.sequence = 1;
    expect(c.create('/second')).toMatchObject({ verdict: ApplyVerdict.refused, zxid: 1 });
    c.sequence = 0;
    expect(c.create('/first').verdict).toBe(ApplyVerdict.applied);
    expect(c.create('/second').verdict).toBe(ApplyVerdict.applied);
    expect(h.children('/')).toEqual(['first', 'second', 'zookeeper']);
  });

  it('a write of an older attachment is refused, whatever its number', () => {
    const { c } = start();
    c.create('/a');
    c.attach();
    c.generation = 1;
    for (const sequence of [0, 1, 2]) {
      c.sequence = sequence;
      expect(c.create('/late')).toMatchObject({
        verdict: ApplyVerdict.refused,
        error: Err.sessionMoved,
      });
    }
  });

  it('a failed write counts and takes a zxid', () => {
    const { c } = start();
    expect(c.delete('/none')).toMatchObject({ verdict: ApplyVerdict.applied, zxid: 2 });
    expect(c.delete('/none')).toMatchObject({ verdict: ApplyVerdict.applied, zxid: 3 });
  });

  it('a write that the leader rejects counts too, and answers with its code', () => {
    const { h, c } = start();
    expect(c.reject(Op.setData, Err.throttledOp)).toMatchObject({
      verdict: ApplyVerdict.applied,
      error: Err.throttledOp,
      zxid: 2,
      changes: [],
    });
    expect(c.create('/a').verdict).toBe(ApplyVerdict.applied);
    expect(h.children('/')).toEqual(['a', 'zookeeper']);
  });

  it('a body that does not decode is answered, and the next write runs', () => {
    const { h, c } = start();
    const { high, low, generation } = c;
    const kind = CommandKind.write;
    for (const [i, opcode] of [Op.create, Op.delete, Op.setData, Op.setACL, Op.guard].entries()) {
      const body = new Uint8Array(5);
      const result = h.command({
        kind,
        opcode,
        high,
        low,
        generation,
        sequence: i + 1,
        body,
      });
      expect(result).toMatchObject({ verdict: ApplyVerdict.applied, error: Err.marshallingError });
    }
    c.sequence = 5;
    expect(c.create('/a').error).toBe(Err.ok);
  });

  it('a malformed command header stops the replica', () => {
    const { h } = start();
    expect(() => h.command({ kind: 99 })).toThrow('unknown command kind');
    expect(() => h.apply(new Uint8Array(10))).toThrow('truncated input');
  });
});

describe('zxids and times', () => {
  it('the exhausted counter opens the next epoch, whose first entry is counter 1', () => {
    const { h, c } = start();
    h.state.zxid = 3 * EPOCH + COUNTER_MAX - 1;
    expect(c.create('/a').zxid).toBe(3 * EPOCH + COUNTER_MAX);
    expect(c.create('/b').zxid).toBe(4 * EPOCH + 1);
    expect(h.stat('/b')?.czxid).toBe(4 * EPOCH + 1);
  });

  it('a new leader opens the next epoch', () => {
    const { h, c } = start();
    const body = new Uint8Array([0, 0, 0, 1, 0, 0, 0, 0]);
    expect(h.command({ kind: CommandKind.openEpoch, body }).zxid).toBe(EPOCH);
    expect(h.state.zxid).toBe(EPOCH);
    expect(c.create('/a').zxid).toBe(EPOCH + 1);
    h.state.zxid = 2 ** 53 - EPOCH;
    // The current epoch continues, because zxids above 2^53 are not exact.
    expect(h.command({ kind: CommandKind.openEpoch, body }).zxid).toBe(2 ** 53 - EPOCH);
  });

  it("time follows the leader's clock, even when that is set back", () => {
    const { h, c } = start();
    const rightMs = h.timeMs;
    h.timeMs += 10 * 365 * 86_400_000;
    c.create('/a');
    h.timeMs = rightMs + 1;
    c.create('/b');
    expect(h.stat('/b')?.ctime).toBe(rightMs + 1);
  });

  it('time is unchanged by a command with an invalid timestamp', () => {
    const { h, c } = start();
    const beforeMs = h.timeMs;
    for (const timeMs of [Number.POSITIVE_INFINITY, Number.NaN, -1, 0.5]) {
      h.timeMs = timeMs;
      c.setData('/', `${timeMs}`);
      expect(h.stat('/')?.mtime).toBe(beforeMs);
    }
  });

  it('are part of the digest', () => {
    const [one, two] = [new Harness(), new Harness()];
    expect(one.digest).toBe(two.digest);
    two.timeMs++;
    one.open();
    two.open();
    expect(one.digest).not.toBe(two.digest);
  });

  it('survive a snapshot together with the slot', () => {
    const { h, c } = start();
    c.create('/a');
    h.state.applied(41);
    const copy = copyBySnapshot(h.state);
    expect([copy.slot, copy.zxid, copy.timeMs]).toEqual([41, 2, 1_000]);
  });
});
