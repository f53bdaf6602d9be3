// Browsing and changing trees that are shaped like Kafka's and Dubbo's.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { eventually } from '../lib/waiting.mjs';
import {
  button,
  card,
  dialog,
  enter,
  link,
  page,
  screenshot,
  see,
  select,
  serverId,
  stored,
  submit,
  type,
  urls,
  zk,
} from './fixture.mjs';
import { populateDubbo, populateKafka } from './site.mjs';

const editor = () => dialog().getByRole('textbox', { name: 'Data' });
const draft = async () => (await dialog().locator('.cm-line').allTextContents()).join('\n');
const selected = () => page.locator('.outline a[aria-current="true"]');

async function previewAndRun(action, expected) {
  await button('Preview').click();
  await see('nothing has been changed');
  await see(expected, card('Report'));
  await screenshot(action.toLowerCase());
  await button(action, dialog()).click();
  await see('Done', card('Report'));
  await submit('Close');
}

export function editingTests() {
  test('keeps the selected znode visible among sorted topics', async () => {
    await populateKafka(zk);
    const path = '/kafka/brokers/topics/orders-101/partitions/1/state';
    await select(path);
    await see('101–200 of 250');
    // The console scrolls only after it has rendered the rows.
    await eventually('the selection is in view', async () => {
      const { y } = await selected().boundingBox();
      return y > 100 && y < page.viewportSize().height - 40;
    });
    await screenshot('tree');
    await button('Previous').click();
    await see('1–100 of 250');
    await page.locator('.pinned a[aria-current="true"]').waitFor();
    const names = await page
      .locator('.branch:has(> .pinned) > ul:last-child > li > .row a')
      .allTextContents();
    assert.deepEqual(names.slice(0, 4), ['audit-0', 'audit-5', 'audit-10', 'audit-15']);
    await screenshot('pinned');
    await select('/kafka/brokers/topics/users-248');
    await see('201–250 of 250');
  });

  test("decodes and searches Dubbo's provider URLs", async () => {
    await populateDubbo(zk);
    await select('/dubbo/org.example.shop.OrderService/providers');
    const providers = page.locator('.outline').getByRole('link', { name: /^dubbo:\/\// });
    await providers.nth(1).click();
    const hosts = (await providers.allTextContents()).map((name) => name.split('/')[2]);
    assert.deepEqual(hosts, ['10.0.3.2:20880', '10.0.3.9:20880', '10.0.3.10:20880']);
    await page.getByRole('row', { name: 'version 1.9.0', exact: true }).waitFor();
    await screenshot('dubbo');
    await enter('Search names', '3.10:20880');
    await see('providers/dubbo://10.0.3.10:20880', page.locator('.results'));
    assert.equal(await page.locator('.results li').count(), 1);
  });

  test('validates and formats, and keeps a draft on Escape', async () => {
    await select('/config/checkout');
    await button('Edit data').click();
    await type('{"id": 9007199254740993,}');
    await see('Line 1, column 25');
    await page.keyboard.press('Escape');
    await page.keyboard.press('Escape');
    await button('Save').click();
    await see('not valid JSON');
    await screenshot('invalid', 'dark');
    await type('{"id":9007199254740993}');
    await button('Format').click();
    await submit('Save');
    assert.equal(String(await stored('/config/checkout')), '{\n  "id": 9007199254740993\n}');
  });

  test('shows each conflict as a difference, and merges it', async () => {
    const yaml = (pool, timeout) =>
      `# Checkout service\ndatabase:\n  url: jdbc:postgresql://db-1/shop\n  poolSize: ${pool}\nfeatures:\n  - one-click\n  - gift-cards\nhttp:\n  port: 8443\n  timeout: ${timeout}\n`;
    await zk.create('/config/app.yaml', yaml(10, '5s'));
    await select('/config/app.yaml');
    await button('Edit data').click();
    await type(yaml(20, '5s'));
    await zk.setData('/config/app.yaml', yaml(10, '7s'));
    await button('Save').dblclick({ delay: 150 });
    await see('timeout: 7s', dialog());
    await zk.setData('/config/app.yaml', yaml(10, '30s'));
    await button('Overwrite version 1').click();
    await see('timeout: 30s', dialog());
    assert.equal(await draft(), yaml(20, '5s'));
    await screenshot('conflict');
    const size = page.viewportSize();
    await page.setViewportSize({ width: 390, height: size.height });
    const buttons = await button('Take theirs').last().boundingBox();
    const line = await dialog().locator('.cm-deletedLine').last().boundingBox();
    await screenshot('conflict-phone');
    await page.setViewportSize(size);
    assert.ok(buttons.y + buttons.height <= line.y);
    await button('Take theirs').last().click();
    await submit('Overwrite version 2');
    assert.equal(String(await stored('/config/app.yaml')), yaml(20, '30s'));
  });

  test('shows and edits gzip data', async () => {
    await zk.create('/config/packed', gzipSync('<solr><shard name="a"/></solr>'));
    await select('/config/packed');
    await see('<shard name="a"/>', card('Data'));
    await screenshot('gzip');
    await button('Edit data').click();
    await editor().waitFor();
    await button('Format').click();
    await screenshot('xml', 'dark');
    await submit('Save');
    const text = gunzipSync(await stored('/config/packed'));
    assert.equal(String(text), '<solr>\n  <shard name="a"/>\n</solr>');
    await page.getByLabel('Decompress gzip').uncheck();
    await see('1f 8b');
  });

  test('copies, moves, dumps, deletes and loads a subtree', async () => {
    await select('/kafka');
    await button('Copy').click();
    await page.getByLabel('New path').fill('/staging');
    await previewAndRun('Copy', 'Ephemeral, and left out: 1 znode');
    await link('/staging').waitFor();
    await button('Move').click();
    await page.getByLabel('New path').fill('/archive/kafka');
    await previewAndRun('Move', 'Deleted from the source: 1,504 znodes');
    await link('/archive').waitFor();
    await button('Dump').click();
    const [download] = await Promise.all([page.waitForEvent('download'), submit('Download')]);
    const buffer = readFileSync(await download.path());
    await button('Delete').click();
    await page.getByLabel('Delete the whole subtree').check();
    await screenshot('delete');
    await zk.create('/archive/kafka/late');
    await button('Delete 1,504 znodes').click();
    await see('has changed since the preview');
    await button('Count').click();
    await page.getByLabel('Delete the whole subtree').check();
    await submit('Delete 1,505 znodes');
    await eventually(
      'the parent is selected',
      async () => (await selected().innerText()) === 'archive',
    );
    assert.deepEqual(await zk.getChildren('/archive'), []);
    assert.equal(await zk.exists('/staging'), null);
    await button('Load').click();
    await page.getByLabel('File from').setInputFiles({ name: 'a.json', mimeType: '', buffer });
    await previewAndRun('Load', 'Created: 1,504 znodes');
    const state = 'kafka/brokers/topics/audit-5/partitions/1/state';
    assert.deepEqual(await stored(`/archive/${state}`), await stored(`/${state}`));
  });

  test('sets a digest ACL over a subtree from a password', async () => {
    const path = '/archive/kafka/brokers/topics/audit-5';
    await select(path);
    await button('Edit for subtree').click();
    await button('Preview').click();
    await see('Unchanged: 6 znodes');
    await page.getByLabel('Scheme').fill('digest');
    await dialog().getByLabel('User').fill('bob');
    await dialog().getByLabel('Password').fill('password');
    await previewAndRun('Apply', 'Changed: 6 znodes');
    const url = `${urls.get(serverId)}api/v1/node?path=${path}/partitions/1/state`;
    const headers = { authorization: `Basic ${btoa('bob:password')}` };
    assert.equal((await fetch(url)).status, 403);
    assert.equal((await fetch(url, { headers })).status, 200);
  });
}
