import { describe, expect, it } from 'vitest';
import { genesisMembership, identityOf } from '../../../core/state/commands.test-helper.ts';
import { UNBOUND } from '../../../core/state/membership.ts';
import { plan, type ReconcilerServer, type ReconcilerView } from './plan.ts';
import { decodeServerLines, encodeServerLines } from './server-lines.ts';

/** Voters 1 to 3, and observer 4. */
const membership = genesisMembership();

function lines(ids: number[], isForced = false) {
  const members = membership.members.filter(({ id }) => ids.includes(id));
  return { desired: { ...membership, members }, isInherited: false, isForced };
}

function server(id: number, more: Partial<ReconcilerServer> = {}): [number, ReconcilerServer] {
  return [id, { identity: identityOf(id), isSynced: true, lines: lines([1, 2, 3, 4]), ...more }];
}

const REPLACE_AFTER_MS = 2_000;
const responder = (identity: Uint8Array, seenForMs = REPLACE_AFTER_MS) =>
  new Map([[3, { identity, seenForMs }]]);

const VIEW: ReconcilerView = {
  membership,
  servers: new Map([server(1), server(2)]),
  responders: responder(identityOf(99)),
  autoReplace: true,
  replaceAfterMs: REPLACE_AFTER_MS,
  isReplacing: false,
};

it('applies TLS ports in the files', () => {
  const members = membership.members.map((one) => ({ ...one, secureClient: { port: 2281 } }));
  const edited = { ...lines([]), desired: { ...membership, members } };
  const servers = new Map([1, 2, 3].map((id) => server(id, { lines: edited })));
  expect(plan({ ...VIEW, servers }).kind).toBe('applyLines');
});

describe('replacement', () => {
  it('changes only the identity of the voter', () => {
    const members = membership.members.map((one) =>
      one.id === 3 ? { ...one, identity: identityOf(99) } : one,
    );
    expect(plan(VIEW)).toEqual({
      kind: 'replace',
      serverId: 3,
      next: { ...membership, number: 2, members },
    });
  });

  it.each<[string, Partial<ReconcilerView>]>([
    ['it is disabled', { autoReplace: false }],
    ['another one is in progress', { isReplacing: true }],
    ['the voter is connected', { servers: new Map([server(1), server(2), server(3)]) }],
    ['the others are no quorum', { servers: new Map([server(1), server(2, { isSynced: false })]) }],
    ['the voter answers at its address', { responders: responder(identityOf(3)) }],
    ['a copy of another voter answers', { responders: responder(identityOf(2)) }],
    ['the new replica has only just appeared', { responders: responder(identityOf(99), 0) }],
  ])('does not happen if %s', (_, change) => {
    expect(plan({ ...VIEW, ...change })).toEqual({ kind: 'none' });
  });

  it('binds an unbound voter even if it is disabled', () => {
    const members = membership.members.map((one) =>
      one.id === 3 ? { ...one, identity: UNBOUND } : one,
    );
    expect(plan({ ...VIEW, autoReplace: false, membership: { ...membership, members } }).kind).toBe(
      'replace',
    );
  });
});

describe('server lines', () => {
  const pair = { lines: lines([1, 2]) };

  it.each([
    ['server 2 is not connected', [server(3)]],
    ['of server 1 differ from the membership, and those of server 2 still match', [server(2)]],
    ['servers 1 and 2 have different server lines', [server(2, { lines: lines([2, 3]) })]],
    ['server 2 is catching up', [server(2, { ...pair, isSynced: false })]],
    ['reconfigEnabled=true', [server(2, pair), server(3, { lines: null })]],
    ['separate ensembles', [server(2, pair), server(3, { lines: lines([3], true) })]],
  ])('are not applied: %s', (reason, others) => {
    const servers = new Map([server(1, pair), ...others]);
    expect(plan({ ...VIEW, servers, responders: new Map() })).toEqual({
      kind: 'wait',
      reason: expect.stringContaining(reason),
    });
  });

  const alone = { lines: lines([1]) };
  const forced = { lines: lines([1], true) };

  it.each([
    ['wait', 'the others run', [server(2), server(3)]],
    ['wait', 'another voter is disconnected', [server(2)]],
    ['wait', 'another one lists only itself', [server(2, { lines: lines([2]) }), server(3)]],
    ['applyLines', 'another voter agrees', [server(2, alone), server(3)]],
    ['applyLines', 'forced', [server(1, forced), server(2), server(3)]],
  ])('with one voter of three: %s if %s', (kind, _, others) => {
    const servers = new Map([server(1, alone), ...others]);
    expect(plan({ ...VIEW, servers, responders: new Map() }).kind).toBe(kind);
  });

  it.each([
    ['wait', 'the other keeps its lines', [server(1, alone), server(2, pair)]],
    ['applyLines', 'the other agrees', [server(1, alone), server(2, alone)]],
    ['applyLines', 'forced', [server(1, forced), server(2, pair)]],
    ['applyLines', 'a new voter agrees', [1, 3].map((id) => server(id, { lines: lines([1, 3]) }))],
  ])('with one voter of two: %s if %s', (kind, _, servers) => {
    const view = { ...VIEW, membership: pair.lines.desired, responders: new Map() };
    expect(plan({ ...view, servers: new Map(servers) }).kind).toBe(kind);
  });

  it('from a peer are ignored if they are truncated or have no voter', () => {
    const bytes = encodeServerLines(pair.lines);
    expect(decodeServerLines(bytes)?.desired.members).toHaveLength(2);
    expect(decodeServerLines(bytes.subarray(0, 40))).toBeNull();
    expect(decodeServerLines(encodeServerLines(lines([4])))).toBeNull();
  });
});

describe("a server's own line", () => {
  const at = (host: string) => [{ host, quorumPort: 1, electionPort: 2 }];
  /** The file of server `id`, which binds to an address of its own. */
  function mapped(id: number, hosts: Record<number, string> = {}) {
    const all = { [id]: 'inner', ...hosts };
    const members = membership.members.map((one) => {
      const host = all[one.id];
      return host === undefined ? one : { ...one, addresses: at(host) };
    });
    return server(id, { lines: { ...lines([]), desired: { ...membership, members } } });
  }
  const planOf = (servers: [number, ReconcilerServer][], more: Partial<ReconcilerView> = {}) =>
    plan({ ...VIEW, servers: new Map(servers), responders: new Map(), ...more });
  const moved = [mapped(1, { 3: 'new' }), mapped(2, { 3: 'new' })];

  it('is no mismatch', () => {
    expect(planOf([mapped(1), mapped(2), mapped(3)])).toEqual({ kind: 'none' });
  });

  it('takes a new address from the other files, once the server has answered there', () => {
    const waiting = planOf([...moved, mapped(3)]);
    const third = { id: 3, addresses: at('new'), identity: identityOf(3) };
    expect(waiting).toMatchObject({ kind: 'wait', toConfirm: [third] });
    const confirmed = waiting.kind === 'wait' ? (waiting.toConfirm ?? []) : [];
    const [one, two, , four] = membership.members;
    expect(planOf([...moved, mapped(3)], { confirmed })).toMatchObject({
      next: { members: [one, two, third, { id: four?.id }] },
    });
  });

  it('needs no answer if it has the new address too', () => {
    expect(planOf([...moved, mapped(3, { 3: 'new' })]).kind).toBe('applyLines');
  });

  it('does not settle a disagreement between the other files', () => {
    expect(planOf([mapped(1, { 3: 'new' }), mapped(2), mapped(3, { 3: 'new' })])).toEqual({
      kind: 'wait',
      reason: expect.stringContaining('those of server 2 still match'),
    });
  });
});

describe('the client port of server 3, which is 2181 in the membership', () => {
  const file = (port: number | null, ids = [1, 2, 3, 4]) => {
    const { desired, ...rest } = lines(ids);
    const client = port === null ? null : { host: undefined, port };
    const members = desired.members.map((one) => (one.id === 3 ? { ...one, client } : one));
    return { ...rest, desired: { ...desired, members } };
  };
  const stepWith = (ports: (number | null)[], ids?: number[]) => {
    const servers = new Map(ports.map((port, i) => server(i + 1, { lines: file(port, ids) })));
    return plan({ ...VIEW, servers });
  };

  it.each([[[2181, null, 2181]], [[null, null, 2181]], [[1, 2, 2181]], [[2181, 7, 3]]])(
    'stays if the three files have %j',
    (ports) => expect(stepWith(ports)).toEqual({ kind: 'none' }),
  );

  it.each([
    [[7, 7, 7], 7],
    [[7, null, 7], 7],
    [[1, 2, 7], 7],
    [[7, 7, 2181], 7],
    [[null, null, null], undefined],
  ])('follows an edit to %j', (ports, port) => {
    const step = stepWith(ports);
    expect('next' in step && step.next.members[2]?.client?.port).toBe(port);
  });

  it('does not block another change if a file omits it', () => {
    expect(stepWith([2181, null, 2181], [1, 2, 3]).kind).toBe('applyLines');
  });
});
