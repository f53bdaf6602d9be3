// Tenant policies with every key that a release accepts, and what they must go on refusing.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { Connection, OpCode } from '../lib/wire.mjs';

const NO_AUTH = -102;
const QUOTA_EXCEEDED = -125;

const login = (user) => `${user}:secret`;
const member = (user) =>
  `digest:${user}:${createHash('sha1').update(login(user)).digest('base64')}`;

const policy = `tenants:
  - name: shop
    members: ["${member('shop')}", "sasl:shop", "x509:CN=shop,O=Acme"]
    sessions: 100
    watches: 1000
    readsPerSecond: 5000
    writesPerSecond: 500
  - name: billing
    members: ["${member('billing')}", "uri:spiffe://acme.test/billing", "ip:192.0.2.0/24"]
    sessions: 1
    oldClients: true
    dryRun: true
paths:
  /teams/shop: { access: { shop: cdrwa }, znodes: 2, bytes: 1000 }
  /teams/billing: { access: { billing: cdrwa, shop: r }, protect: true }
  /teams/trial: { access: {}, dryRun: true }
`;

export async function leaveTenants(run, file, server) {
  writeFileSync(file, policy);
  await run('tenants', 'apply', file, '--yes', ...server, '--auth', 'digest:super:admin');
  for (const user of ['shop', 'billing']) {
    for (const path of [`/teams/${user}`, `/teams/${user}/item`]) {
      await run('create', path, user, ...server, '--auth', `digest:${login(user)}`);
    }
  }
}

/** Version 0.4.0 added `slowFrom`. */
export async function leaveSlowedTenants(run, file, server) {
  writeFileSync(file, policy.replace('bytes: 1000 }', 'bytes: 1000, slowFrom: 0.8 }'));
  await run('tenants', 'apply', file, '--yes', ...server, '--auth', 'digest:super:admin');
}

export async function expectPolicyEnforced(port) {
  const [shop, billing] = await Promise.all([Connection.open(port), Connection.open(port)]);
  await shop.authenticate('digest', login('shop'));
  await billing.authenticate('digest', login('billing'));
  assert.equal((await shop.getData('/teams/billing/item')).data, 'billing');
  assert.equal((await shop.create('/teams/billing/other')).err, NO_AUTH);
  assert.equal((await shop.create('/teams/shop/other')).err, QUOTA_EXCEEDED);
  assert.equal((await billing.read(OpCode.getData, '/teams/shop/item')).err, NO_AUTH);
  const removal = { kind: 'delete', path: '/teams/billing/item', version: -1 };
  assert.equal((await billing.write(removal)).err, NO_AUTH);
  await Promise.all([shop.closeSession(), billing.closeSession()]);
}
