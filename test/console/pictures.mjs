// Takes the pictures of the README and the manual. Build first, and run it on an idle machine.
//   node test/console/pictures.mjs [DIR]
import { connect } from '../../dist/client.js';
import { projectRoot } from '../lib/servers.mjs';
import { eventually, pauseMs } from '../lib/waiting.mjs';
import { launchBrowser, openPage } from './browser.mjs';
import { createEnsemble, populate, populateKafka } from './site.mjs';

const [directory = `${projectRoot}/docs/images`] = process.argv.slice(2);
const OBSERVERS = 2;
/** Gives the charts some history. */
const TRAFFIC_MS = 30_000;

const save = (page, name) =>
  page.screenshot({ path: `${directory}/${name}.png`, animations: 'disabled' });

/** Sends about `count` requests ten times a second. */
async function send(request, count, isDone) {
  while (!isDone()) {
    const length = count * (1 + Math.sin(performance.now() / 2500) / 3);
    await Promise.all(Array.from({ length }, request));
    await pauseMs(100);
  }
}

async function pictureEnsemble(page, writer, reader) {
  let isSaved = false;
  const endMs = performance.now() + TRAFFIC_MS;
  // A read waits for its own session's writes, so the reads have a session of their own.
  const reading = send(
    () => reader.getData('/config/checkout'),
    30,
    () => isSaved,
  );
  await send(
    () => writer.setData('/heartbeat', 'up'),
    8,
    () => performance.now() > endMs,
  );
  // Observers report their positions by gossip, so they seem to lag for as long as writes go on.
  await eventually('the ensemble is healthy, and no member lags', async () => {
    const current = await page.getByRole('row', { name: /alive none/ }).count();
    const hasProblems = await page.getByRole('region', { name: 'Problems' }).isVisible();
    return current === 3 + OBSERVERS && !hasProblems;
  });
  // The legends show the moment under the pointer.
  await page.locator('.chart').first().hover();
  await page.evaluate(() => scrollTo(0, 0));
  await save(page, 'console');
  isSaved = true;
  await reading;
}

async function select(page, path) {
  await page.getByRole('link', { name: 'Tree', exact: true }).click();
  await page.getByLabel('Search names').fill(path);
  await page.keyboard.press('Enter');
  await page.getByLabel('Search names').fill('');
  await page.getByLabel('Search names').blur();
  await page.locator(`.outline a[aria-current="true"][title="${path}"]`).waitFor();
  await page.getByRole('region', { name: 'Stat' }).waitFor();
  await page.getByText('Live', { exact: true }).waitFor();
}

async function pictureConflict(page, zk) {
  const yaml = (pool, timeout) =>
    `# Checkout service\ndatabase:\n  url: jdbc:postgresql://db-1/shop\n  poolSize: ${pool}\nfeatures:\n  - one-click\n  - gift-cards\nhttp:\n  port: 8443\n  timeout: ${timeout}\n`;
  await zk.create('/config/app.yaml', yaml(10, '5s'));
  await select(page, '/config/app.yaml');
  await page.getByRole('button', { name: 'Edit data' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByRole('textbox', { name: 'Data' }).press('ControlOrMeta+a');
  await page.keyboard.press('Delete');
  await page.keyboard.insertText(yaml(20, '5s'));
  await zk.setData('/config/app.yaml', yaml(10, '30s'));
  await dialog.getByRole('button', { name: 'Save' }).click();
  await dialog.getByText('timeout: 30s').first().waitFor();
  await save(page, 'console-conflict');
}

const { ensemble, urls } = await createEnsemble(OBSERVERS);
const browser = await launchBrowser('chromium');
try {
  await ensemble.startAll();
  const leader = await ensemble.leader();
  const address = `127.0.0.1:${ensemble.port(leader)}`;
  const [writer, reader] = [await connect(address), await connect(address)];
  await populate(writer, 5000);
  await populateKafka(writer);
  const { page } = await openPage(browser, urls.get(leader));
  await pictureEnsemble(page, writer, reader);
  await select(page, '/kafka/brokers/topics/orders-101/partitions/1/state');
  await save(page, 'console-tree');
  await pictureConflict(page, writer);
  await Promise.all([writer.close(), reader.close()]);
} finally {
  await browser.close();
  await ensemble.stopAll();
  ensemble.removeFiles();
}
