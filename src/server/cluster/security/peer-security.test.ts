import { expect, it } from 'vitest';
import { AssertionError } from '../../../common/base/assert.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { Scope } from '../../../common/io/scope.ts';
import { Purpose } from '../transport/hello.ts';
import { PeerSecurity } from './peer-security.ts';

it('admits no caller before it knows which host owns which server id', () => {
  const security = { quorumTls: { verifiesCallers: true }, setPeers: () => {} };
  const io = { security, clock: new SimClock(), secrets: new NodeSecrets(), logger: silentLogger };
  const peerSecurity = new PeerSecurity(
    { quorumTls: null, quorumAuth: null },
    io as never,
    new Scope(),
  );
  const hello = { serverId: 2, purpose: Purpose.messages };
  const stream = { credentials: { matchesHost: () => false } };
  expect(() => peerSecurity.authorize(hello as never, stream as never)).toThrow(AssertionError);
  expect(peerSecurity.memberHosts).toEqual([]);
});
