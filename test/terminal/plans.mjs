// The check before a copy's first write, with each server's own errors and quota format.
import assert from 'node:assert/strict';
import { connect } from '../../dist/client.js';
import { quoll } from './commands.mjs';

export async function checkPlans({ address, kind }) {
  const zk = await connect(address, { sessionTimeoutMs: 40_000 });
  const world = (perms) => ({ acl: [{ scheme: 'world', id: 'anyone', perms }] });
  for (const name of ['a', 'z/last']) await zk.createRecursive(`/plans/source/${name}`, 'new');
  for (const [name, perms, refusal] of [
    ['create', 27, /cannot create \S+\/z\/last: the ACL denies it/],
    ['admin', 15, /cannot set the ACL of \S+\/z: the ACL denies it/],
  ]) {
    await zk.create(`/plans/${name}`);
    await zk.create(`/plans/${name}/z`, '', world(perms));
    const { stderr } = await quoll(address, `cp /plans/source /plans/${name} --overwrite`);
    assert.match(stderr, refusal);
    assert.deepEqual(await zk.getChildren(`/plans/${name}`), ['z']);
  }
  // Neither server enforces quotas, but only Quoll says so.
  await zk.create('/plans/limited');
  await zk.setQuota('/plans/limited', { hardCount: 3 });
  const { code, stderr } = await quoll(address, 'cp /plans/source /plans/limited/app');
  assert.equal(code, 0, stderr);
  const warning = /would reach 5 znodes, but its hard quota is 3 .*enforceQuota=true/;
  assert.equal(warning.test(stderr), kind !== 'quoll', stderr);
  await zk.close();
}
