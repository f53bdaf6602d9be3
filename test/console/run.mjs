// Drives the built console in a browser against a real ensemble.
//   node test/console/run.mjs [--browser firefox] [--children N] [--screenshots DIR]
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { connect, digestAcl, Mutex, Perm } from '../../dist/client.js';
import { projectRoot } from '../lib/servers.mjs';
import { eventually } from '../lib/waiting.mjs';
import { accessTests } from './access.mjs';
import { browserClientTests } from './browser-client.mjs';
import { dialogTests } from './dialogs.mjs';
import { editingTests } from './editing.mjs';
import {
  button,
  card,
  dialog,
  ensemble,
  enter,
  jobCount,
  link,
  logIn,
  openZnode,
  page,
  response,
  screenshot,
  see,
  serverId,
  stopTraffic,
  stored,
  submit,
  tenants,
  type,
  urls,
  visit,
  zk,
} from './fixture.mjs';
import { historyTests } from './history.mjs';
import { httpsTests } from './https.mjs';
import { mishapTests } from './mishaps.mjs';
import { tabTests } from './tabs.mjs';
import { tenantTests } from './tenants.mjs';

test('loads under 62 kB compressed, the editor, the comparison and the problems on demand, and has a strict policy', async () => {
  const folder = `${projectRoot}/dist/console`;
  const sizeOf = (pattern) =>
    readdirSync(folder)
      .filter((name) => pattern.test(name))
      .reduce((sum, name) => sum + gzipSync(readFileSync(`${folder}/${name}`)).length, 0);
  assert.ok(sizeOf(/^(?!code-editor|catalogue|difference)/) < 62_000);
  assert.ok(sizeOf(/^code-editor/) < 200_000);
  assert.ok(sizeOf(/^catalogue/) < 44_000);
  assert.ok(sizeOf(/^difference/) < 7_000);
  const loaded = await page.evaluate(() => performance.getEntries().map(({ name }) => name));
  assert.doesNotMatch(String(loaded), /code-editor|difference/);
  const policy = response.headers()['content-security-policy'];
  assert.match(policy, /default-src 'self'.*frame-ancestors 'none'/);
  assert.doesNotMatch(policy, /unsafe|\*/);
});

test('browses by keyboard, and shows JSON, text and hex', async () => {
  await link('Tree').press('Enter');
  await link('config').waitFor();
  await link('/').press('ArrowDown');
  await page.keyboard.press('ArrowRight');
  await link('checkout').waitFor();
  for (const key of ['ArrowDown', 'ArrowDown', 'Enter']) await page.keyboard.press(key);
  await see('"replicas": 6');
  await button('Text').press('Space');
  await see('"replicas":6');
  await button('Hex').press('Space');
  await see('00000000 7b 22 72 65');
});

test('pages, filters and searches a large parent', async () => {
  await link('jobs').click();
  const jobs = page.locator('a[title^="/jobs/"]');
  await jobs.first().waitFor();
  const first = await jobs.allTextContents();
  await button('Next').click();
  await see('101–200 of');
  assert.deepEqual(
    [...first, ...(await jobs.allTextContents())],
    Array.from({ length: 200 }, (_, index) => `job-${index}`),
  );
  await screenshot('children', 'dark');
  const last = `job-${jobCount - 1}`;
  await enter('Filter children', last);
  await eventually('one child matches', async () => String(await jobs.allTextContents()) === last);
  await enter('Search names', last.toUpperCase());
  await link(`/jobs/${last}`).waitFor();
});

test('updates live, and does not overwrite a concurrent change', async () => {
  await openZnode('/config/banner');
  await see('first', card('Data'));
  await see(/^Live$/);
  await button('Edit data').click();
  await type('mine');
  await zk.setData('/config/banner', 'theirs\r\n');
  await see('theirs');
  await button('Save').click();
  await see('Another client changed');
  await see('theirs', dialog().locator('.cm-deletedChunk'));
  assert.deepEqual(await dialog().locator('.cm-line').allTextContents(), ['mine']);
  assert.equal(String(await stored('/config/banner')), 'theirs\r\n');
  await submit('Cancel');
  await button('Edit data').click();
  await type('grüße\n');
  await submit('Save');
  assert.equal(String(await stored('/config/banner')), 'grüße\r\n');
});

test('typing replaces the text that Ctrl+A has selected', async () => {
  for (const old of ['first', '{"a": 1,\n "b": [2]}\n']) {
    await zk.setData('/config/banner', old);
    await openZnode('/config/banner');
    await see(old.startsWith('{') ? '"a"' : old, card('Data'));
    await button('Edit data').click();
    await dialog().getByRole('textbox').click();
    await page.keyboard.press('ControlOrMeta+a');
    await page.keyboard.type('42');
    await submit('Save');
    assert.equal(String(await stored('/config/banner')), '42');
  }
});

test('edits binary data as hex', async () => {
  await zk.create('/binary', Buffer.of(0xff, 0));
  await openZnode('/binary');
  await see('ff 00');
  await button('Edit data').click();
  await type('ff 00 80', 'Data (hex)');
  await submit('Save');
  assert.deepEqual(await stored('/binary'), Buffer.of(0xff, 0, 0x80));
});

test('creates and deletes a znode, and shows markup as text', async () => {
  const markup = '<img src=x> ?a=%20&b+#';
  await openZnode('/services');
  await link('/services').waitFor();
  await button('New child').click();
  await dialog().getByLabel('Name').fill(`${markup}\u202e`);
  await dialog().getByLabel('Data').fill(markup);
  await see(/^anyone$/, dialog());
  await submit('Create');
  await see(markup, card('Data'));
  await link(`${markup}\\u{202e}`).waitFor();
  assert.equal(await page.locator('main img').count(), 0);
  assert.equal(String(await stored(`/services/${markup}\u202e`)), markup);
  await button('Delete').click();
  await submit('Delete');
  assert.deepEqual(await zk.getChildren('/services'), ['api']);
});

test('needs a login for a protected znode, and edits its ACL', async () => {
  await zk.addAuth('digest', 'alice:pässword');
  await zk.create('/private', 'classified', { acl: [{ scheme: 'auth', id: '', perms: Perm.all }] });
  await openZnode('/private');
  await see('Permission denied');
  await button('Log in').click();
  await page.getByLabel('User').fill('alice');
  await enter('Password', 'mistyped');
  await see('These credentials grant nothing');
  await enter('Password', 'pässword');
  await see('classified');
  await button('Edit ACL').click();
  await page.getByLabel('write').uncheck();
  await screenshot('acl', 'dark');
  await submit('Save');
  await assert.rejects(zk.setData('/private', ''), { name: 'NoAuthError' });
  await button('Log out alice').click();
  await see('Permission denied');
  assert.equal(await page.getByText('classified').count(), 0);
});

test('shows who holds a lock, who waits, and their session', async () => {
  await zk.watch('/config/banner');
  const held = await new Mutex(zk, '/locks/report', { data: 'worker-1' }).acquire();
  const waiting = new Mutex(zk, '/locks/report', { data: 'worker-2' }).acquire();
  await eventually(
    'both contend',
    async () => (await zk.getChildren('/locks/report')).length === 2,
  );
  await link('Locks').click();
  await page.getByRole('row', { name: /holding worker-1/ }).waitFor();
  await screenshot('locks');
  await enter('Filter by path', 'no-such-lock');
  await see(/No locks (found|that)/);
  await enter('Filter by path', 'REPORT');
  await page
    .getByRole('row', { name: /waiting #1 worker-2/ })
    .getByRole('link')
    .click();
  await link('/services/api/api-1').waitFor();
  await link('/config/banner').waitFor();
  await screenshot('sessions');
  await held.release();
  await (await waiting).release();
});

test('ranks the busiest and the largest paths', async () => {
  await link('Top paths').click();
  const top = (name) => card(name).getByRole('listitem').first();
  await see('/config/checkout', top('Most requests'));
  await see('/config/model', top('Most data'));
  await see('/jobs', top('Most children'));
  await see('/jobs', card('Most memory'));
  await screenshot('paths', 'dark');
  await zk.create('/unreadable', '', { acl: digestAcl({ user: 'a', password: 'b' }) });
  await button('Scan again').click();
  await see('/unreadable', card('Most memory'));
  await zk.delete('/unreadable');
});

editingTests();
historyTests();
dialogTests();
accessTests();
mishapTests();
httpsTests();
tabTests();
browserClientTests();

test('shows the server and address of a session on another server', async () => {
  const otherId = (serverId % 3) + 1;
  const other = await connect(`127.0.0.1:${ensemble.port(otherId)}`);
  try {
    await link('Sessions').click();
    const id = `0x${other.sessionId.toString(16)}`;
    await page
      .getByRole('row', { name: new RegExp(`${id} Server ${otherId} 127.0.0.1:\\d+`) })
      .waitFor();
    await link(id).click();
    await see(`Server ${otherId}`, card(`Session ${id}`));
    await screenshot('remote-session');
  } finally {
    await other.close();
  }
});

test('filters sessions by identity, and lets only the super user end one', async () => {
  const other = await connect(`127.0.0.1:${ensemble.port((serverId % 3) + 1)}`);
  const filter = 'Filter by id, tenant, identity or address';
  const id = `0x${other.sessionId.toString(16)}`;
  try {
    await other.addAuth('digest', 'stuck-worker:secret');
    await other.create('/stuck', '', { mode: 'ephemeral' });
    await link('Sessions').click();
    await enter(filter, 'stuck-worker');
    await see('No sessions.');
    await enter(filter, id);
    await see('(hidden)', card('Matching sessions'));
    await link(id).click();
    await button('End').click();
    await button('End session', dialog()).click();
    await see('Log in as the super user');
    await submit('Cancel');
    assert.notEqual(await zk.exists('/stuck'), null);

    await logIn('super', 'admin');
    await enter(filter, 'Stuck-Worker');
    await see('digest:stuck-worker', card('Matching sessions'));
    await button('End').click();
    await see('digest:stuck-worker at 127.0.0.1:', dialog());
    await submit('End session');
    await see('The session has ended', page.locator('main :focus'));
    assert.equal(await zk.exists('/stuck'), null);
    // The client opens a new session with the same identity.
    await card('Matching sessions')
      .getByRole('link', { name: id, exact: true })
      .waitFor({ state: 'detached' });
    await button('Log out super').click();
  } finally {
    await other.close();
  }
});

test("shows usage against a tenant's limit, and offers a reader no edit", async () => {
  await zk.create('/limited', 'some');
  const policy = {
    tenants: [{ name: 'default', readsPerSecond: 1_000_000 }],
    paths: { '/limited': { access: { default: 'r' }, znodes: 1 } },
  };
  await tenants(JSON.stringify(policy), 'apply', '-', '-y');
  try {
    await link('Tenants').click();
    await see('1 of 1 100 %', card('Paths'));
    await see(/^[1-9][\d,]* of 1/, card('Tenants on this server'));
    await assert.rejects(zk.setData('/limited', 'more'));
    await see('refuses write', card('Refusals and delays in the ensemble'));
    await screenshot('tenants');
    await link('Top clients').click();
    await see('default', card('By tenant'));
    await openZnode('/limited');
    await see('some', card('Data'));
    await eventually('editing is off', () => button('Edit data').isDisabled());
    assert.ok(await button('Delete').isDisabled());
  } finally {
    await tenants('', 'off');
  }
});

tenantTests();

test("shows the ensemble's load, and hides the identities of others", async () => {
  const other = await connect(`127.0.0.1:${ensemble.port(await ensemble.leader())}`);
  try {
    await other.addAuth('digest', 'elsewhere:secret');
    await other.exists('/watched/elsewhere', { watch: () => {} });
    await link('Top clients').click();
    await see('(hidden)', card('By identity'));
    await see('127.0.0.1', card('By address'));
    await card('By subtree').getByRole('link', { name: '/watched', exact: true }).waitFor();
    // A refresh leaves out a server that takes more than two seconds to answer.
    await eventually('every server is included', async () => {
      const text = await page.locator('main').innerText();
      assert.doesNotMatch(text, /digest:elsewhere/);
      return !text.includes('not included');
    });
    await screenshot('clients');
  } finally {
    await other.close();
  }
});

test('shows the members and charts', async () => {
  await link('Ensemble').click();
  await see('The ensemble survives 1 more voter failure.');
  await page
    .getByRole('row', { name: /dynamic observer alive/ })
    .nth(1)
    .waitFor();
  await see('The figures below cover only this server');
  await see(/Reads [1-9]/, card('Requests per second'));
  for (const name of ['Mean latency', 'Log fsync', 'Memory']) await see(/\d (m?s|MiB)/, card(name));
  const tile = page.locator('.tiles > div', { hasText: 'Archive lag' });
  await see(/^\d[\d.]* ?m?s$/, tile);
  await screenshot('ensemble');
  await screenshot('ensemble-dark', 'dark');
});

test("shows the entry of each problem, or the server's advice for an unknown one", async () => {
  const json = await (await fetch(new URL('/api/v1/status', page.url()))).json();
  json.findings = [
    { code: 'disk-full', severity: 'warning', message: 'its disk is full', advice: 'Free space.' },
    { code: 'from-a-later-version', severity: 'note', message: 'news', advice: 'Wait a little.' },
  ];
  await page.route('**/api/v1/status*', (route) => route.fulfill({ json }));
  try {
    await link('Ensemble').click();
    await card('Problems').getByText('disk-full', { exact: true }).click();
    await see('Safe to delete', card('Problems'));
    await card('Problems').getByText('from-a-later-version').click();
    await see('Wait a little.', card('Problems'));
    await screenshot('problems');
  } finally {
    await page.unroute('**/api/v1/status*');
  }
  await card('Problems').getByText('from-a-later-version').waitFor({ state: 'detached' });
});

test('fits a phone, and remembers the theme', async () => {
  const size = page.viewportSize();
  await page.setViewportSize({ width: 390, height: size.height });
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
  await screenshot('phone');
  assert.ok((await page.locator('aside').boundingBox()).height < 100);
  await see('Healthy', page.locator('aside'));
  await link('Sessions').click();
  const clips = (input) => {
    input.value = input.placeholder;
    const isClipped = input.scrollWidth > input.clientWidth;
    input.value = '';
    return isClipped;
  };
  assert.equal(await page.getByRole('searchbox').evaluate(clips), false);
  await link('Top paths').click();
  const path = '/phone/customers/subscriptions/notifications/preferences';
  await zk.createRecursive(path, Buffer.alloc(300_000));
  await button('Scan again').click();
  const linesOfNames = (anchor) =>
    [...anchor.childNodes]
      .filter(({ data }) => data)
      .map((name) => {
        const range = document.createRange();
        range.selectNode(name);
        return range.getClientRects().length;
      });
  const wrapped = card('Most data').getByRole('link', { name: path, exact: true });
  assert.deepEqual(await wrapped.evaluate(linesOfNames), [1, 1, 1, 1, 1]);
  await zk.deleteRecursive('/phone');
  await link('Ensemble').click();
  await page.setViewportSize(size);
  await button('Theme: system').click();
  await button('Theme: light').click();
  await page.reload();
  await button('Theme: dark').waitFor();
  assert.equal(await page.evaluate(() => getComputedStyle(document.body).colorScheme), 'dark');
});

test('follows a failover, the loss of quorum and a restart of its server', async () => {
  await stopTraffic();
  await zk.close();
  const leader = await ensemble.leader();
  // An election during the earlier tests may have made the page's server the leader.
  const [viewed, other] = await ensemble.followers();
  await visit(urls.get(viewed));
  const member = (id, state) =>
    page.getByRole('row', { name: new RegExp(`Server ${id} .*${state}`) }).waitFor();
  await member(leader, 'leader alive');
  await ensemble.kill(leader);
  await member(`[${viewed}${other}]`, 'leader alive');
  await member(leader, 'voter (suspect|dead) –');
  await see(
    /One more voter failure can stop the ensemble. Server \d is unreachable/,
    card('Diagnosis'),
  );
  await screenshot('failover');
  await ensemble.kill(other);
  await see('Unavailable');
  await see(/No quorum: \d of 3 voters/, card('Diagnosis'));
  await member(viewed, 'voter alive');
  await screenshot('no-leader');
  await openZnode('/config/checkout');
  await card('Data').waitFor();
  await see('answered in read-only mode');
  await screenshot('read-only');
  await ensemble.kill(viewed);
  await see('Unreachable');
  await link('Ensemble').click();
  await see('open the console of one of them', card('Diagnosis'));
  await member(viewed, 'voter unknown');
  await screenshot('unreachable');
  await link('Top paths').click();
  await see('does not respond', card('Most data'));
  await ensemble.startAll([1, 2, 3]);
  await see('Healthy');
  await see('/config/model', card('Most data'));
  await page.getByText('answered in read-only mode').waitFor({ state: 'detached' });
});
