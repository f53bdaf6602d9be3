// Tries each cache of the state with two callers that differ in one part of its key.
import { describe, expect, it } from 'vitest';
import { viewOf } from '../../common/base/bytes.ts';
import { Err, Perm } from '../../common/protocol/constants.ts';
import { encodePolicy } from '../../common/protocol/policy.ts';
import { Acl, AclTable } from './acl.ts';
import { permits } from './acl-rules.ts';
import { CommandFlag } from './command.ts';
import { Harness } from './harness.test-helper.ts';
import { Identities } from './identities.ts';
import { IdentitiesCache } from './identities-cache.ts';
import { LostPermissionsCache } from './policy/lost-permissions.ts';
import { Policy, type Tenant } from './policy/policy.ts';

const user = (id: string, scheme = 'sasl') => new Identities([{ scheme, id }]);
const entry = (id: string, scheme = 'sasl') => ({ perms: Perm.all, scheme, id });
const [ANN, BOB] = [user('ann'), user('bob')];

/** Tenant `a` owns /a, and tenant `b` owns /b. */
function policyOf(a: string, b: string): Policy {
  const tenants = Object.entries({ a, b }).map(([name, id]) => ({ name, members: [`sasl:${id}`] }));
  const paths = { '/a': { access: { a: 'r' } }, '/b': { access: { b: 'r' } } };
  return new Policy(1, encodePolicy({ tenants, paths }));
}

function twoClients() {
  const harness = new Harness();
  harness.flags = CommandFlag.saslEnabled;
  const [ann, bob] = [harness.open(), harness.open()];
  [ann.identities, bob.identities] = [ANN, BOB];
  return { harness, ann, bob };
}

describe('decoded identities', () => {
  const callerOf = (cache: IdentitiesCache, { encoded }: Identities) =>
    cache.callerOf(viewOf(encoded), 0, encoded.length);

  it.each([1, 2, 3, 4, 5_000])('differ in the last of %i bytes', (length) => {
    const cache = new IdentitiesCache();
    for (const last of 'abab') {
      const identities = user(last.padStart(length, 'x'));
      expect(callerOf(cache, identities).identities.list).toEqual(identities.list);
    }
  });

  it('differ although their hashes are equal', () => {
    const cache = new IdentitiesCache();
    const [one, other] = [user('user-0cmpyxk'), user('user-0d87xvi')];
    const first = callerOf(cache, one);
    expect(callerOf(cache, one)).toBe(first);
    expect(callerOf(cache, other).identities.list).toEqual(other.list);
    expect(callerOf(cache, one), 'the two names must collide').not.toBe(first);
  });

  it('have a tenant for each policy', () => {
    const cache = new IdentitiesCache();
    const names = [policyOf('ann', 'bob'), policyOf('bob', 'ann')].flatMap((policy) =>
      [ANN, BOB].map((one) => callerOf(cache, one).tenantUnder(policy).name),
    );
    expect(names).toEqual(['a', 'b', 'b', 'a']);
  });
});

it("a long ACL's last decision holds for one ACL, caller, permission and set of providers", () => {
  const others = Array.from({ length: 40 }, (_, i) => entry(`user${i}`));
  const acl = new Acl([...others, { ...entry('ann'), perms: Perm.read }]);
  const { saslEnabled } = CommandFlag;
  const refused: Parameters<typeof permits>[] = [
    [new Acl(others), Perm.read, ANN, saslEnabled],
    [acl, Perm.write, ANN, saslEnabled],
    [acl, Perm.read, BOB, saslEnabled],
    [acl, Perm.read, ANN, 0],
  ];
  for (const question of refused) {
    expect(permits(acl, Perm.read, ANN, saslEnabled)).toBe(true);
    expect(permits(...question)).toBe(false);
  }
});

it.each([{ perms: Perm.read }, { scheme: 'x509' }, { id: 'bob' }])(
  'stored ACLs differ in %j',
  (difference) => {
    const table = new AclTable();
    const lists = [[entry('ann')], [{ ...entry('ann'), ...difference }]];
    const ids = lists.map((entries) => table.use(table.intern(entries)));
    expect(ids.map((id) => table.get(id).entries)).toEqual(lists);
  },
);

it.each([
  ['the scheme auth', entry('', 'auth'), entry('', 'auth')],
  ['ids of one length', entry('ann'), entry('bob')],
])('two callers that ask for %s each get their own ACL and permissions', (_, ofAnn, ofBob) => {
  const { ann, bob } = twoClients();
  ann.create('/ann', '', 0, [ofAnn]);
  bob.create('/bob', '', 0, [ofBob]);
  const codes = ['/ann', '/bob'].flatMap((path) =>
    [ann, bob].map((one) => one.setData(path, '').error),
  );
  expect(codes).toEqual([Err.ok, Err.noAuth, Err.noAuth, Err.ok]);
});

it.each([
  [entry('ann'), CommandFlag.saslEnabled, 0],
  [entry('CN=ann', 'x509'), CommandFlag.x509Enabled, 0],
  [entry('ann:hash', 'digest'), 0, CommandFlag.digestDisabled],
])('the validated entry %j is invalid without its provider', (one, on, off) => {
  const { harness, ann } = twoClients();
  harness.flags = on;
  expect(ann.create('/on', '', 0, [one]).error).toBe(Err.ok);
  harness.flags = off;
  expect(ann.create('/off', '', 0, [one]).error).toBe(Err.invalidACL);
});

it('a path of the policy answers each tenant for itself', () => {
  const policy = policyOf('ann', 'bob');
  const answers = [ANN, BOB, ANN, BOB].map((one) => policy.tenantOf(one).seesPath('/a'));
  expect(answers).toEqual([true, false, true, false]);
});

it('lost permissions depend on the tenant before and the tenant after', () => {
  const cache = new LostPermissionsCache();
  const [a, b] = policyOf('ann', 'bob').tenants as [Tenant, Tenant];
  const lost = (before: Tenant | null, after: Tenant) => cache.of(before, after).at('/a');
  expect([lost(a, a), lost(a, b), lost(b, b), lost(null, b)]).toEqual([0, Perm.read, 0, Perm.all]);
});
