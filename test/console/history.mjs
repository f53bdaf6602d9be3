// A znode's recent changes, and putting an earlier value back.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  button,
  card,
  dialog,
  openZnode,
  page,
  screenshot,
  see,
  stored,
  submit,
  zk,
} from './fixture.mjs';

const changes = () => card('Recent changes');
const row = (text) => changes().getByRole('row').filter({ hasText: text }).first();

export function historyTests() {
  test('shows recent changes, and restores a value only over the version that was shown', async () => {
    const path = '/config/undo';
    const first = '{"pool":10,"note":"<img src=x onerror=alert(1)>"}';
    await zk.create(path, first);
    await zk.setData(path, '{"pool":10,"note":"none"}');
    await openZnode(path);
    await see('none', card('Data'));
    await button('Show changes').click();
    await button('Difference', row('Data changed')).click();
    await see('<img src=x', changes().locator('.removed'));
    assert.deepEqual(await changes().locator('.added').allTextContents(), ['+  "note": "none"']);
    await changes().scrollIntoViewIfNeeded();
    await screenshot('history');

    await button('Restore', row('Created')).click();
    await see('still at version 1', dialog());
    await zk.setData(path, Buffer.of(0xff, 0));
    await button('Restore', dialog()).click();
    await see('Another client changed this znode', dialog());
    await submit('Cancel');
    await see('ff 00', card('Data'));
    await button('Restore', row('Created')).click();
    await see('ff 00', dialog().locator('.removed'));
    await screenshot('restore', 'dark');
    await submit('Restore');
    assert.equal(String(await stored(path)), first);

    await zk.delete(path);
    await see('This znode does not exist');
    await row('Deleted').waitFor();
    await button('Restore', row('2 bytes')).click();
    await see('Its last ACL is not known', dialog());
    await dialog().getByRole('option', { name: 'Choose…' }).waitFor({ state: 'attached' });
    await button('Restore', dialog()).click();
    await see('Choose who has access', dialog());
    await dialog().getByLabel('Access').selectOption('parent');
    await submit('Restore');
    assert.deepEqual([...(await stored(path))], [0xff, 0]);
  });

  test('names quoll undo for a deleted znode whose value has left the history', async () => {
    await zk.create('/forgotten');
    await zk.delete('/forgotten');
    await page.route('**/api/v1/history?*', async (route) => {
      const json = await (await route.fetch()).json();
      await route.fulfill({ json: { ...json, items: json.items.slice(0, 1) } });
    });
    await openZnode('/forgotten');
    await see('This znode does not exist');
    await button('Show changes').click();
    await see('is no longer in this server', changes());
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  });

  for (const [status, code, text] of [
    [501, 'noHistory', 'keeps no recent changes'],
    [403, 'noAuth', 'Recent changes need the super user'],
  ])
    test(`explains the answer ${code} in place of the recent changes`, async () => {
      const json = { code, error: '' };
      await page.route('**/api/v1/history?*', (route) => route.fulfill({ status, json }));
      await openZnode('/config/banner');
      await page.locator('.outline a[aria-current="true"][title="/config/banner"]').waitFor();
      await button('Show changes').click();
      await see(text, changes());
      await button('Hide changes').click();
      await page.unrouteAll();
    });
}
