// Follows docs/operating/production.md on four Debian machines that have neither Node.js nor
// anything of Quoll. run.mjs starts it.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { launchProfile, openPage } from '../console/browser.mjs';
import { projectRoot } from '../lib/builds.mjs';
import { blocksOf } from '../lib/manual.mjs';
import { buildPackages } from '../lib/packages.mjs';
import { step, test } from '../lib/testing.mjs';
import { bootMachines, onServer, onWorkstation, SERVERS, workDirectory } from './machines.mjs';
import { CONFIG, healthy, logOf, procedures } from './maintenance.mjs';
import { podman, until } from './podman.mjs';

assert.equal(process.ppid, 1, 'use test/containers/run.mjs');

const PAGE = 'docs/operating/production.md';
const UPGRADE = 'docs/operating/upgrade.md';
const hosts = Object.keys(SERVERS);
const headings = readFileSync(join(projectRoot, PAGE), 'utf8').match(/(?<=^## )\d\. .*/gm);
/** Playwright has to start the browser, so the page's command only records how. */
const CHROMIUM = 'chromium() { printf "%s\\n" "$HOME" "$@" > chromium.args; }';

const inWorkDirectory = (name) => join(workDirectory(), name);

async function startChromium() {
  const [home, flag, url] = readFileSync(inWorkDirectory('chromium.args'), 'utf8').split('\n');
  const profile = inWorkDirectory(flag.replace('--user-data-dir=', ''));
  // A headless browser cannot ask which certificate to present.
  const exceptions = { auto_select_certificate: { '*,*': { setting: { filters: [{}] } } } };
  const preferences = { profile: { content_settings: { exceptions } } };
  mkdirSync(join(profile, 'Default'));
  writeFileSync(join(profile, 'Default/Preferences'), JSON.stringify(preferences));
  return { browser: await launchProfile(home, profile, SERVERS), url };
}

const steps = {
  async 'the machines have nothing prepared'() {
    const search = 'command -v node quoll; getent passwd quoll; ls -d /etc/quoll /mnt/backup/*';
    for (const host of hosts) assert.equal(await onServer(host, `set +e; ${search}; true`), '');
  },

  async 'the commands of the page lead to a healthy ensemble'() {
    buildPackages(workDirectory(), ['deb']);
    const blocks = (language) => headings.flatMap((one) => blocksOf(PAGE, one, language));
    writeFileSync(inWorkDirectory('zoo.cfg'), blocks('properties')[0]);
    const output = await onWorkstation([CHROMIUM, ...blocks('sh')].join('\n'));
    assert.match(output, /\bhealthy\b/);
    assert.match(output, /^Restorable /m);
    for (const host of hosts) {
      assert.doesNotMatch(await onServer(host, 'quoll config /etc/quoll/zoo.cfg 2>&1'), /warning:/);
      await onServer(host, blocksOf(PAGE, 'Run commands on a server')[0]);
    }
  },
};

const checks = {
  async 'the servers find each other by gossip'() {
    const members = () => onServer('zk1', `quoll members ${CONFIG}`);
    await until('all are alive', async () => (await members()).match(/^alive/gm)?.length === 3);
  },

  async 'other users of a server cannot read its keys'() {
    assert.equal(await onServer('zk2', 'find /etc/quoll -type f -perm /o+r'), '');
  },

  async "the command in a server's first line connects"() {
    const [, command] = /Connect: (.*)/.exec(await logOf('zk2'));
    assert.match(await onServer('zk2', `echo get /app | ${command}`), /hello/);
  },

  async 'Chromium opens the console, and writes as the super user'() {
    await onServer('zk1', `quoll shell ${CONFIG} create /private secret x509:CN=app:cdrwa`);
    const { browser, url } = await startChromium();
    try {
      const { page, problems, visit } = await openPage(browser, url);
      await page
        .getByText(/healthy/i)
        .first()
        .waitFor();
      const [, printed] = /^Console: (.*)/m.exec(await logOf('zk2'));
      await visit(printed);
      await page.getByRole('link', { name: 'Tree', exact: true }).click();
      await page.getByRole('link', { name: 'private', exact: true }).click();
      await page.getByText('secret').first().waitFor();
      await page.getByRole('button', { name: 'New child' }).click();
      const dialog = page.getByRole('dialog');
      await dialog.getByLabel('Name').fill('child');
      await dialog.getByRole('button', { name: 'Create', exact: true }).click();
      await page.getByRole('link', { name: 'child', exact: true }).first().waitFor();
      assert.deepEqual(problems, []);
    } finally {
      await browser.close();
    }
  },

  async 'without a certificate, only the metrics answer'() {
    const curl = "curl -s -o /dev/null -w '%{http_code}' --cacert quoll-certs/ca.pem";
    const statusOf = (args) => onWorkstation(`${curl} ${args} || true`);
    const route = 'api/v1/node?path=/app';
    const certificate = '--cert quoll-certs/client-app.pem';
    assert.equal(await statusOf(`https://zk1:8080/${route} ${certificate}`), '200');
    assert.equal(await statusOf(`https://zk1:8080/${route}`), '000');
    assert.equal(await statusOf(`http://zk1:8080/${route}`), '000');
    assert.equal(await statusOf(`http://zk1:7000/${route}`), '404');
    assert.match(await logOf('zk1'), /"port":"http".*TLS handshake failed/);
  },

  async "Prometheus scrapes every server with the manual's settings"() {
    const [settings] = blocksOf('docs/operating/monitoring.md', 'Dashboard and alerts', 'yaml');
    writeFileSync(inWorkDirectory('prometheus.yml'), `global: {scrape_interval: 2s}\n${settings}`);
    const program = join(projectRoot, '.tmp/deploy-tools/debian/usr/bin/prometheus');
    await podman('cp', program, 'workstation:/usr/local/bin/');
    const flags = '--config.file=prometheus.yml --storage.tsdb.path=metrics';
    await onWorkstation(`prometheus ${flags} --web.listen-address=127.0.0.1:9090 &>metrics.log &`);
    const query = "curl -s '127.0.0.1:9090/api/v1/query?query=count(znode_count)' || true";
    await until('three are scraped', async () => (await onWorkstation(query)).includes('"3"'));
  },

  async 'the linked pages restart and rebalance these servers'() {
    const pids = () =>
      Promise.all(hosts.map((one) => onServer(one, 'systemctl show quoll -P MainPID')));
    const before = await pids();
    await onWorkstation(blocksOf(UPGRADE, 'Rolling restart')[0]);
    for (const [i, pid] of (await pids()).entries()) assert.notEqual(pid, before[i]);
    await onServer('zk1', blocksOf(UPGRADE, 'Rebalance the clients')[0]);
    await healthy();
  },

  async 'every server can read the write in the backup'() {
    const log = `runuser -u quoll -- quoll log /mnt/backup/quoll ${CONFIG}`;
    for (const host of hosts)
      await until('it is uploaded', async () => /\/app\b/.test(await onServer(host, log)));
  },

  async 'a server returns after a reboot'() {
    await podman('stop', '--time=120', 'zk3');
    await podman('start', 'zk3');
    await healthy();
    assert.equal(await onServer('zk3', `quoll get /app ${CONFIG}`), 'hello');
  },
};

test('the production set-up', { timeout: 2_400_000 }, async (t) => {
  try {
    await bootMachines();
    for (const [name, body] of Object.entries(steps)) await step(t, name, body);
    for (const [name, body] of Object.entries(checks)) await t.test(name, body);
    for (const [name, body] of Object.entries(procedures)) await step(t, name, body);
  } catch (error) {
    for (const host of hosts) console.error(await logOf(host).catch(String));
    throw error;
  } finally {
    await podman('rm', '--force', '--time=0', '--ignore', 'workstation', ...hosts);
  }
});
