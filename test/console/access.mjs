// No default makes protected data public, and a subtree operation does what its preview said.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, Perm } from '../../dist/client.js';
import { eventually } from '../lib/waiting.mjs';
import {
  button,
  card,
  dialog,
  ensemble,
  logIn,
  openZnode,
  page,
  screenshot,
  see,
  select,
  serverId,
  stored,
  submit,
  type,
  zk,
} from './fixture.mjs';

const acl = [{ scheme: 'auth', id: '', perms: Perm.all }];

async function asOwner(t) {
  const auth = [{ scheme: 'digest', auth: 'owner:pw' }];
  const owner = await connect(`127.0.0.1:${ensemble.port(serverId)}`, { auth });
  t.after(async () => {
    await owner.close();
    await button('Log out owner').click();
  });
  await owner.createRecursive(`/owned/${crypto.randomUUID()}`, '', { acl });
  await logIn('owner', 'pw');
  return owner;
}

async function openRestore(path) {
  await openZnode(path);
  await page.getByRole('navigation', { name: 'Path' }).getByText(path.split('/').at(-1)).waitFor();
  await button('Show changes').click();
  await button('Restore').click();
}

export function accessTests() {
  test("access: a restored znode gets its last ACL, and a new child its parent's", async (t) => {
    const owner = await asOwner(t);
    await owner.create('/password', 'secret', { acl });
    const before = (await owner.getACL('/password')).acl;
    await owner.delete('/password');
    await openRestore('/password');
    await see('owner:', dialog());
    await dialog().getByLabel('Access').selectOption('world');
    await see('although it was protected', dialog());
    await screenshot('restore-public');
    await dialog().getByLabel('Access').selectOption('last');
    await submit('Restore');
    assert.deepEqual((await owner.getACL('/password')).acl, before);

    await card('Stat').waitFor();
    await button('New child').click();
    await dialog().getByLabel('Name').fill('next');
    await see('owner:', dialog());
    await screenshot('new-child');
    await submit('Create');
    assert.deepEqual((await owner.getACL('/password/next')).acl, before);

    await owner.deleteRecursive('/password');
    await openRestore('/password/next');
    await see('Restore or create it first', dialog());
    await submit('Cancel');
  });

  test('access: a new child is not public if its parent was protected meanwhile', async (t) => {
    const owner = await asOwner(t);
    await owner.create('/closing');
    await select('/closing');
    await button('New child').click();
    await dialog().getByLabel('Name').fill('child');
    await see(/^anyone$/, dialog());
    await owner.setACL('/closing', acl);
    await button('Create').click();
    await see("The parent's ACL has changed", dialog());
    assert.equal(await owner.exists('/closing/child'), null);
    await see('owner:', dialog());
    await submit('Create');
    await assert.rejects(zk.getData('/closing/child'), { name: 'NoAuthError' });
  });

  test('previews: Delete keeps a value that is newer than its count', async () => {
    await zk.createRecursive('/counted/value', 'old');
    await select('/counted');
    await button('Delete').click();
    await page.getByLabel('Delete the whole subtree').check();
    await zk.setData('/counted/value', 'new');
    await button('Delete 2 znodes').click();
    await see('/counted/value has changed since the preview', dialog());
    assert.equal(String(await stored('/counted/value')), 'new');
    await submit('Cancel');
  });

  test('access: a grant adds only its entries, and a preview counts what becomes public', async (t) => {
    const owner = await asOwner(t);
    await owner.create('/mixed');
    await owner.create('/mixed/private', '', { acl });
    await select('/mixed');
    await button('Edit for subtree').click();
    await button('Preview').click();
    await see('Made readable by everyone: 1 znode', card('Report'));
    await screenshot('made-public');
    await dialog().getByRole('combobox', { name: 'Change' }).selectOption('add');
    await button('Add entry').click();
    await page.getByLabel('Scheme').fill('ip');
    await button('Preview').click();
    await see('entry 1 of the ACL is invalid: the scheme ip', dialog());
    await dialog().getByLabel('Identity').fill('10.0.0.1');
    await button('Preview').click();
    await see('Made readable by everyone: no znodes', card('Report'));
    await button('Apply').click();
    await see('Done', card('Report'));
    await submit('Close');
    await assert.rejects(zk.getData('/mixed/private'), { name: 'NoAuthError' });
  });

  test("previews: Copy does not overwrite an edit that its preview didn't show", async () => {
    for (const path of ['/from', '/to']) await zk.create(path, 'same');
    await select('/from');
    await button('Copy').click();
    await page.getByLabel('New path').fill('/to');
    await page.getByLabel('If the destination exists').selectOption('overwrite');
    await button('Preview').click();
    await see('Already equal: 1 znode');
    await zk.setData('/to', 'theirs');
    await button('Copy', dialog()).click();
    await see('has changed since the preview', dialog());
    assert.equal(String(await stored('/to')), 'theirs');
    await button('Preview').click();
    await see('Overwritten: 1 znode');
    await page.route('**/api/v1/subtree/copy?*', () => {});
    await button('Copy', dialog()).click();
    await button('Stop').click();
    await see('Stopped. The destination may be incomplete.', dialog());
    await submit('Cancel');
  });

  test('drafts: a save whose reply was lost is no conflict, and a deletion keeps the draft', async () => {
    await zk.create('/lost', 'old');
    await select('/lost');
    await button('Edit data').click();
    await type('first');
    await page.route('**/api/v1/node?*', async (route) => {
      if (route.request().method() !== 'PUT') return route.continue();
      await route.fetch();
      await route.abort();
    });
    await button('Save').click();
    await see('may or may not have been applied', dialog());
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await type('second');
    await submit('Save');
    await see('second', card('Data'));
    await button('Edit data').click();
    await type('third');
    await zk.delete('/lost');
    await button('Save').click();
    await see('Copy the draft', dialog());
    await submit('Cancel');
  });

  test('search: Enter searches again, also for a long name', async () => {
    const name = `long-${'x'.repeat(300)}`;
    await openZnode(name);
    await see('No names match.');
    await zk.create(`/${name}`);
    await page.keyboard.press('Enter');
    await eventually('it is found', async () => (await page.locator('.results li').count()) === 1);
    await zk.delete(`/${name}`);
  });
}
