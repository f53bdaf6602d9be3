// Many visible tabs of one browser, which share six connections to a host.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, Perm } from '../../dist/client.js';
import { eventually } from '../lib/waiting.mjs';
import { OTHER_HOST, TIMEOUT_MS } from './browser.mjs';
import { browser, button, ensemble, see, serverId, urls } from './fixture.mjs';

async function logIn(tab, user) {
  await button('Log in', tab).click();
  await tab.getByLabel('User').fill(user);
  await tab.getByLabel('Password').fill('pw');
  await tab.keyboard.press('Enter');
}

export function tabTests() {
  test('ten tabs with different logins stay live on plain HTTP', async (t) => {
    const context = await browser.newContext({ viewport: { width: 500, height: 400 } });
    context.setDefaultTimeout(TIMEOUT_MS);
    const owner = await connect(`127.0.0.1:${ensemble.port(serverId)}`);
    t.after(() => Promise.all([context.close(), owner.close()]));
    const tabs = [];
    for (let index = 0; index < 10; index++) {
      const user = index % 4 === 0 ? `tab${index}` : null;
      if (user) await owner.addAuth('digest', `${user}:pw`);
      const access = user ? { acl: [{ scheme: 'auth', id: '', perms: Perm.all }] } : {};
      await owner.create(`/tab-${index}`, 'before', access);
      const tab = await context.newPage();
      await tab.goto(
        `${urls.get(serverId).replace('127.0.0.1', OTHER_HOST)}#tree?at=/tab-${index}`,
      );
      assert.deepEqual(await tab.evaluate(() => [isSecureContext, document.hidden]), [
        false,
        false,
      ]);
      if (user) {
        await see('Permission denied', tab);
        await logIn(tab, user);
      }
      await see('before', tab);
      tabs.push(tab);
    }
    await Promise.all(tabs.map((_, index) => owner.setData(`/tab-${index}`, `after ${index}`)));
    for (const [index, tab] of tabs.entries()) {
      await see(`after ${index}`, tab);
      await see(/^Live$/, tab);
      await tab.getByText('Unreachable', { exact: true }).waitFor({ state: 'detached' });
    }
    // With a hung member, each of these requests occupies a connection for four seconds.
    const askers = [];
    context.on('request', (request) => {
      if (request.url().endsWith('/status')) askers.push(tabs.indexOf(request.frame().page()));
    });
    await eventually(
      'one tab asks for the status',
      () => String(askers.slice(-2)) === '0,0',
      TIMEOUT_MS,
    );
  });
}
