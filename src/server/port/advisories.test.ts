// Apache ZooKeeper's security advisories that concern the client port.
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { utf8Encode } from '../../common/base/utf8.ts';
import { Err, Event, Op } from '../../common/protocol/constants.ts';
import { copyBySnapshot } from '../../core/state/harness.test-helper.ts';
import { createRequest, encoded, Session } from './keeper/keeper.test-helper.ts';
import { request } from './server.test-helper.ts';
import { TestServer } from './test-server.test-helper.ts';

const CREDENTIALS = 'owner:secret';
const DIGEST = `owner:${createHash('sha1').update(CREDENTIALS).digest('base64')}`;
const OWNER_ONLY = [{ perms: 31, id: { scheme: 'digest', id: DIGEST } }];
const NO_DATA = new Uint8Array(0);

function authenticated(server: TestServer, credentials = CREDENTIALS): Session {
  const session = new Session(server);
  session.call(Op.auth, { type: 0, scheme: 'digest', auth: utf8Encode(credentials) });
  return session;
}

describe.each(['setWatches', 'setWatches2'] as const)('CVE-2026-59739: %s', (name) => {
  function replay(server: TestServer, session: Session): string[] {
    const owner = authenticated(server);
    owner.call(Op.create, { path: '/private', data: NO_DATA, acl: OWNER_ONLY, flags: 0 });
    const reply = session.call(Op[name], {
      relativeZxid: 0,
      dataWatches: ['/private', '/deleted'],
      existWatches: ['/private'],
      childWatches: ['/private'],
      persistentWatches: [],
      persistentRecursiveWatches: [],
    });
    expect(reply.err).toBe(Err.ok);
    return session.events;
  }

  it('replays no event for a znode that the client may not read, and drops the watch', () => {
    const server = new TestServer();
    expect(replay(server, new Session(server))).toEqual([`${Event.nodeDeleted} /deleted`]);
    expect(server.replica.watches.count).toBe(0);
  });

  it('replays every event to a client that has authenticated first', () => {
    const server = new TestServer();
    expect(replay(server, authenticated(server))).toEqual([
      `${Event.nodeDataChanged} /private`,
      `${Event.nodeDeleted} /deleted`,
      `${Event.nodeCreated} /private`,
      `${Event.nodeChildrenChanged} /private`,
    ]);
  });
});

const create = (session: Session, path: string, data: string | null = '') =>
  session.call(Op.create, {
    ...createRequest(path),
    data: data === null ? null : utf8Encode(data),
  });

it('CVE-2026-79993: deleteContainer from a client deletes nothing', () => {
  const server = new TestServer();
  const session = new Session(server);
  create(session, '/empty');
  const { peer } = new Session(server);
  const frame = request(1, Op.deleteContainer, (writer) => writer.raw(utf8Encode('/empty')));
  expect(server.exchange(peer, frame)).toMatchObject([{ err: Err.unimplemented }]);
  expect(session.call(Op.exists, { path: '/empty', watch: false }).err).toBe(Err.ok);
});

it('CVE-2026-100235: a write after a setACL that is still in flight gets the new ACL', () => {
  const server = new TestServer();
  const [owner, other] = [authenticated(server), new Session(server)];
  create(owner, '/a');
  server.log.automatic = false;
  const setAcl = (acl: unknown) => encoded(Op.setACL, { path: '/a', acl, version: -1 });
  server.exchange(owner.peer, setAcl(OWNER_ONLY));
  const write = encoded(Op.setData, { path: '/a', data: NO_DATA, version: -1 });
  expect(server.exchange(other.peer, write, setAcl(createRequest('/a').acl))).toEqual([]);
  server.log.automatic = true;
  server.log.finish();
  expect(server.exchange(other.peer).map(({ err }) => err)).toEqual([Err.noAuth, Err.noAuth]);
});

it.each([null, '', '=', 'count', 'count=x,bytes=', 'count=99999999999999999999', ';=;,=,'])(
  'CVE-2026-100300: the quota text %j stops neither writes nor a restart',
  (text) => {
    const server = new TestServer();
    const session = new Session(server);
    for (const path of ['/a', '/zookeeper/quota/a']) create(session, path);
    for (const parent of ['/zookeeper/quota', '/zookeeper/quota/a']) {
      for (const name of ['zookeeper_limits', 'zookeeper_stats']) {
        create(session, `${parent}/${name}`, text);
        create(session, `${parent}/${name}/${name}`, text);
      }
    }
    expect(create(session, '/a/b').err).toBe(Err.ok);
    expect(session.call(Op.delete, { path: '/a/b', version: -1 }).err).toBe(Err.ok);
    expect(server.fatal).toEqual([]);
    expect(copyBySnapshot(server.state).digestLow).toBe(server.state.digestLow);
  },
);

it('CVE-2026-100302: a small multiRead cannot ask for unbounded memory', () => {
  const server = new TestServer({ frameBytesMax: 1_048_575 });
  const session = new Session(server);
  create(session, '/a', 'x'.repeat(1_000_000));
  const reads = Array(50_000).fill({ type: Op.getData, request: { path: '/a', watch: false } });
  expect(session.call(Op.multiRead, reads).err).toBe(Err.badArguments);
});
