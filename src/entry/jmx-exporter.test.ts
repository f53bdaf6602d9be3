import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { assert, expect, it, onTestFinished } from 'vitest';
import { HttpClient } from '../../test/kit/http.test-helper.ts';
import { findSecrets, SECRET } from '../../test/kit/permissions/trials.test-helper.ts';
import { freePort, newDirectory, Said } from '../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../common/base/platform.test-helper.ts';
import { silentLogger } from '../common/io/logger.ts';
import { load } from '../server/config/load.test-helper.ts';
import { connect } from './client.ts';
import { startServer } from './server.ts';

const CLOSED = 'cannot open the HTTP port; continuing without it';
const OPENED = 'JMX exporter port opened';
const rulesFor = (name: string) => `rules:\n- pattern: <>NodeCount\n  name: ${name}\n`;

async function start(rules: string | null, port?: number) {
  const directory = newDirectory();
  const [file, address] = [`${directory}/rules.yaml`, `127.0.0.1:${port ?? (await freePort())}`];
  if (rules !== null) writeFileSync(file, rules);
  const { config } = load({
    file: `dataDir=${escapePath(directory)}/data\nclientPort=0\nclientPortAddress=127.0.0.1`,
    environment: { KAFKA_OPTS: `-javaagent:jmx_prometheus_javaagent.jar=${address}:'${file}'` },
  });
  assert(config !== null);
  const said = new Said();
  const note = (_: unknown, message: string): void => said.note(message);
  const server = await startServer(config, { logger: { ...silentLogger, info: note, warn: note } });
  onTestFinished(async () => {
    await server.close();
    rmSync(directory, { recursive: true });
  });
  const zk = await connect(`127.0.0.1:${server.port}`);
  await zk.create('/served', SECRET).finally(() => zk.close());
  const scrape = async (path = '/metrics') =>
    (await new HttpClient(`http://${address}`).get(path)).text;
  return { file, said, scrape };
}

it('serves the rules at any path, follows an edit, and outlasts a bad one', async () => {
  const { file, said, scrape } = await start(`\ufeff${rulesFor('a').replaceAll('\n', '\r\n')}`);
  await said.times(1, OPENED);
  expect(await scrape('/')).toMatch(/^a 6$/m);
  writeFileSync(file, `${rulesFor('b')}- pattern: (?=x)\n`);
  expect(await scrape()).toMatch(/^b 6$/m);
  rmSync(file);
  await scrape();
  const text = await scrape();
  expect(text).toMatch(/^b 6$.*^jmx_config_reload_failure_total 1$/ms);
  expect(text).not.toContain('jvm');
  expect(said.count('a JMX exporter setting has no effect')).toBe(1);
  writeFileSync(file, 'httpServer: {authentication: {}}');
  expect(await scrape()).toBe('The rules file needs authentication or TLS.\n');
});

it.each([null, 'httpServer: {ssl: {}}'])(
  'keeps the port closed for the file %j, until that is corrected',
  async (rules) => {
    const { file, said, scrape } = await start(rules);
    await said.times(1, CLOSED);
    await expect(scrape()).rejects.toThrow('ECONNREFUSED');
    writeFileSync(file, rulesFor('a'));
    await said.times(1, OPENED);
    expect(await scrape()).toMatch(/^a 6$/m);
  },
);

it('opens the port once another process has released it', async () => {
  const port = await freePort();
  const holder = createServer().listen(port, '127.0.0.1');
  const { said, scrape } = await start(rulesFor('a'), port);
  await said.times(1, CLOSED);
  holder.close();
  await said.times(1, OPENED);
  expect(await scrape()).toMatch(/^a 6$/m);
});

it("shows no znode's value, even if a rule turns every attribute into a label", async () => {
  const rule = { pattern: '(?s)(.*)', name: 'all', value: 1, labels: { text: '$1' } };
  const { said, scrape } = await start(JSON.stringify({ rules: [rule] }));
  await said.times(1, OPENED);
  const text = await scrape();
  expect(text).toContain('NodeCount');
  expect(findSecrets(text, [SECRET])).toEqual([]);
});
