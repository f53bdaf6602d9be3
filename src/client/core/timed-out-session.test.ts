import { describe, expect, it } from 'vitest';
import { Rig, TIMEOUT_MS } from './session.test-helper.ts';

describe('a session that timed out on the client', () => {
  it('is closed before another starts', () => {
    const rig = Rig.lost();
    expect(rig.open().sessionId).toBe(0x1234n);
    rig.welcome();
    expect([rig.session.state, rig.sent()]).toEqual(['lost', ['closeSession']]);
    rig.header(1, 11);
    rig.sessionId = 0x99n;
    expect(rig.reconnect().sessionId).toBe(0n);
    expect([rig.session.state, rig.session.sessionId]).toEqual(['connected', 0x99n]);
    expect(rig.dialled.at(-1)).toBe(rig.dialled.at(-2));
  });

  it('is dropped if it has expired, or the connection that resumed it is lost', () => {
    for (const timeOut of [0, TIMEOUT_MS]) {
      const rig = Rig.lost();
      expect(rig.open().sessionId).toBe(0x1234n);
      rig.welcome(timeOut);
      if (timeOut > 0) rig.cut();
      expect(rig.reconnect().sessionId).toBe(0n);
      expect(rig.session.state).toBe('connected');
    }
  });

  it('does not block a connection to a read-only server', () => {
    const rig = Rig.lost({ canBeReadOnly: true });
    const named = [rig.open().sessionId];
    while (named.length < 4) {
      rig.cut();
      rig.wake();
      named.push(rig.open().sessionId);
    }
    expect(named).toEqual([0x1234n, 0n, 0x1234n, 0n]);
    rig.welcome(TIMEOUT_MS, true);
    expect(rig.session.isReadOnly).toBe(true);
    rig.cut();
    expect(rig.reconnect().sessionId).toBe(0x1234n);
    rig.cut();
    expect(rig.reconnect().sessionId).toBe(0n);
  });

  it.each([
    ['before', Rig.attached],
    ['after', Rig.lost],
  ])('is still closed if a read-only server reports its expiry %s the timeout', (when, create) => {
    const rig = create({ canBeReadOnly: true });
    if (when === 'before') {
      rig.cut();
      rig.wake();
      rig.open();
      rig.welcome(0, true);
      rig.wake();
    }
    expect(rig.open().sessionId).toBe(0x1234n);
    rig.welcome(0, true);
    rig.wake();
    expect(rig.open().sessionId).toBe(0n);
    rig.welcome(TIMEOUT_MS, true);
    expect(rig.session.isReadOnly).toBe(true);
    rig.cut();
    expect(rig.reconnect().sessionId).toBe(0x1234n);
  });

  it('blocks a new writable session until it is closed, also with readOnly set', () => {
    const rig = Rig.lost({ canBeReadOnly: true });
    rig.open();
    rig.cut();
    rig.wake();
    expect(rig.open().sessionId).toBe(0n);
    rig.welcome();
    expect([rig.session.state, rig.sent()]).toEqual(['lost', ['closeSession']]);
    rig.header(1, 11);
    expect(rig.reconnect().sessionId).toBe(0x1234n);
  });
});
