// The manual's nginx configuration, on Debian's nginx. First run test/http/install.sh.
import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { launchBrowser, openPage } from '../console/browser.mjs';
import { end, launch } from '../lib/commands.mjs';
import { blocksOf } from '../lib/manual.mjs';
import { freePort } from '../lib/servers.mjs';
import { TcpProxy } from '../lib/tcp-proxy.mjs';
import { test } from '../lib/testing.mjs';
import { callApi, startHttpServer, TOOLS, untilReady } from './server.mjs';

const [MANUAL] = blocksOf('docs/reference/http.md', 'Reverse proxy', 'nginx');
const server = await startHttpServer('nginx');
const direct = (...request) => callApi(server.url, ...request);

/** Changes only the addresses of `site`. `chosen` is the upstream that nginx picks for this client. */
async function startNginx(t, site = MANUAL) {
  // Each proxy stands for one member of an ensemble.
  const upstreams = await Promise.all(
    [1, 2, 3].map(() => TcpProxy.start({ target: server.httpPort })),
  );
  const addresses = upstreams.map((one) => one.address);
  const address = `127.0.0.1:${await freePort()}`;
  const local = site
    .replace(/\bserver [^\s;{]+/g, () => `server ${addresses.shift()}`)
    .replace(/\blisten [^\s;]+/g, `listen ${address}`);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${name};`,
  );
  const prefix = mkdtempSync(join(server.directory, 'nginx-'));
  writeFileSync(
    join(prefix, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
     http { access_log off; ${paths.join(' ')}\n${local} }`,
  );
  const command = [
    join(TOOLS, 'nginx/usr/sbin/nginx'),
    '-e',
    'stderr',
    '-p',
    prefix,
    '-c',
    'nginx.conf',
  ];
  const nginx = launch(command, { logPath: join(prefix, 'error.log') });
  t.after(async () => {
    await end(nginx, 'SIGKILL');
    for (const upstream of upstreams) await upstream.close();
  });
  const url = `http://${address}`;
  await untilReady(url);
  return { url, upstreams, chosen: upstreams.find(({ acceptedCount }) => acceptedCount > 0) };
}

const without = (directive) => MANUAL.replace(new RegExp(`${directive} .*`), '');

test('a write whose response is lost is not sent again', async (t) => {
  for (const write of [
    ['POST', 'node?path=/once', {}],
    ['PUT', 'node?path=/once', { text: 'new', version: -1 }],
    ['DELETE', 'node?path=/once&version=1'],
  ]) {
    const { url, chosen } = await startNginx(t);
    chosen.setFaults({ losesReplies: true });
    assert.equal((await callApi(url, ...write)).status, 502, write[0]);
  }
  const { items } = (await direct('GET', 'history?path=/once')).body;
  assert.deepEqual(
    items.map(({ type }) => type),
    ['deleted', 'dataChanged', 'created'],
  );
});

test('without proxy_next_upstream, that write is applied twice', async (t) => {
  const { url, chosen } = await startNginx(t, without('proxy_next_upstream'));
  await direct('POST', 'node?path=/twice', {});
  chosen.setFaults({ losesReplies: true });
  const { body } = await callApi(url, 'PUT', 'node?path=/twice', { text: 'new', version: -1 });
  assert.equal(body.stat.version, 2);
});

test('if nginx changes the Host header, the refusal names the line of the manual', async (t) => {
  const [line] = /proxy_set_header Host [^;]+/.exec(MANUAL);
  const plain = without('proxy_set_header Host');
  for (const [site, code] of [
    [plain, 'badHost'],
    [plain.replaceAll('http://quoll', server.url), 'badOrigin'],
    [MANUAL.replace('$http_host', '$host'), 'badOrigin'],
  ]) {
    const { url } = await startNginx(t, site);
    const { body } = await callApi(url, 'POST', 'node?path=/refused', {}, { origin: url });
    assert.equal(body.code, code);
    assert.ok(body.error.includes(line), body.error);
  }
});

test('a page of another origin is still refused', async (t) => {
  const { url } = await startNginx(t);
  const { body } = await callApi(url, 'POST', 'node?path=/refused', {}, { origin: server.url });
  assert.equal(body.code, 'badOrigin');
});

test('a large value passes, and a caller stays with one server', async (t) => {
  const { url, upstreams } = await startNginx(t);
  const data = Buffer.alloc(1_000_000, 0xfe).toString('base64');
  assert.equal((await callApi(url, 'POST', 'node?path=/large', { data })).status, 201);
  assert.equal((await callApi(url, 'GET', 'node?path=/large')).body.data, data);
  assert.equal(upstreams.filter(({ acceptedCount }) => acceptedCount > 0).length, 1);
});

test('in a browser', async (t) => {
  const browser = await launchBrowser('chromium');
  t.after(() => browser.close());
  const set = (text) => direct('PUT', 'node?path=/banner', { text, version: -1 });
  await direct('POST', 'node?path=/banner', { text: 'first' });
  const { url, chosen } = await startNginx(t);
  const { page, problems } = await openPage(browser, url);

  await t.test('the console follows changes, and saves', async () => {
    const shown = (text) => page.getByRole('region', { name: 'Data' }).getByText(text).waitFor();
    await page.getByRole('link', { name: 'Tree', exact: true }).click();
    await page.getByLabel('Search names').fill('/banner');
    await page.keyboard.press('Enter');
    await shown('first');
    await set('second');
    await shown('second');
    await page.getByRole('button', { name: 'Edit data' }).click();
    await page.getByRole('dialog').getByRole('textbox').press('ControlOrMeta+a');
    await page.keyboard.press('Delete');
    await page.keyboard.insertText('third');
    await page.getByRole('button', { name: 'Save', exact: true }).click();
    await page.locator('dialog').waitFor({ state: 'detached' });
    assert.equal(atob((await direct('GET', 'node?path=/banner')).body.data), 'third');
    assert.deepEqual(problems, []);
  });

  await t.test('an EventSource gets each change, also after its server has died', async () => {
    // The console's requests would otherwise tell nginx of the dead server first.
    await page.goto(`${url}/livez`);
    await page.evaluate(async () => {
      const source = new EventSource('/api/v1/watch?path=/banner&data=true');
      window.values = [];
      source.onmessage = ({ data }) => window.values.push(atob(JSON.parse(data).data));
      await new Promise((resolve) => source.addEventListener('ready', resolve));
    });
    await set('before');
    await page.waitForFunction(() => window.values.at(-1) === 'before');
    await chosen.close();
    await set('after');
    await page.waitForFunction(() => window.values.slice(-2).join() === 'before,after');
  });
});
