// Two Dubbo providers and a consumer, which get their settings and rules from the configuration
// centre. test/interop/dubbo tests Quoll's own service discovery with Dubbo.
import { equal, match } from 'node:assert/strict';
import { dubboProperties } from '../interop/dubbo/properties.mjs';
import { dubboJars, fetchDubbo } from '../lib/jars.mjs';
import { freePort } from '../lib/servers.mjs';
import { until } from './site.mjs';

const CONFIG = '/dubbo/config/dubbo';
const SERVICE = 'interop.Greeter';
const ROUTER = `${SERVICE}::.condition-router`;

export const install = fetchDubbo;

/** JSON is valid YAML. */
function rule(fields) {
  const head = { configVersion: 'v2.7', scope: 'service', key: SERVICE, enabled: true };
  return JSON.stringify({ ...head, ...fields });
}

const routeTo = (port) => rule({ force: true, runtime: true, conditions: [`=> port = ${port}`] });

async function startPeers(site, ports) {
  const [first, ...others] = site.servers.split(',');
  const address = `zookeeper://${first}?backup=${others}&session=10000&timeout=60000`;
  const settings = [`dubbo.registry.address=${address}`, 'dubbo.consumer.loadbalance=roundrobin'];
  await site.zk.createRecursive(`${CONFIG}/dubbo.properties`, settings.join('\n'));
  const sources = ['DubboConfigPeer', '../interop/dubbo/Greeter'];
  await site.useJava(dubboJars, sources, dubboProperties(site.directory));
  const start = async (name, command, values) => {
    const peer = site.peer(name, 'DubboConfigPeer');
    await peer(command, { address, name, ...values });
    return peer;
  };
  const providers = ['a', 'b'].map((name) => start(name, 'provide', { port: ports[name] }));
  const [consumer] = await Promise.all([start('consumer', 'consume'), ...providers]);
  return consumer;
}

export async function test(site) {
  const { zk } = site;
  const ports = { a: await freePort(), b: await freePort() };
  let consumer;
  /** The providers that answer ten calls. */
  const callees = () => consumer('call', { count: 10 });
  const reaches = (names) => until(`calls reach ${names}`, async () => (await callees()) === names);
  const weights = async () => {
    const urls = await zk.getChildren(`/dubbo/${SERVICE}/providers`);
    return urls.map((url) => new URL(decodeURIComponent(url)).searchParams.get('weight')).join();
  };

  await site.step('the peers find their registry in the configuration centre', async () => {
    consumer = await startPeers(site, ports);
    await reaches('a,b');
    await site.expectLoopback();
  });

  await site.step('a routing rule that Dubbo publishes selects one provider', async () => {
    const file = site.write('rule.yaml', routeTo(ports.a));
    equal(await consumer('publish', { key: ROUTER, file }), 'true');
    equal(await site.read(`${CONFIG}/${ROUTER}`), routeTo(ports.a));
    await reaches('a');
  });

  await site.step("no call fails while Quoll's servers are killed", () =>
    site.killEachServer(async () => equal(await callees(), 'a')),
  );

  await site.step('the consumer and the providers still follow changed rules', async () => {
    await zk.setData(`${CONFIG}/${ROUTER}`, routeTo(ports.b));
    await reaches('b');
    const configs = [{ side: 'provider', addresses: ['0.0.0.0'], parameters: { weight: 42 } }];
    await zk.create(`${CONFIG}/${SERVICE}::.configurators`, rule({ configs }));
    await until('both register their new weight', async () => (await weights()) === '42,42');
    await zk.delete(`${CONFIG}/${ROUTER}`);
    await reaches('a,b');
  });

  await site.step('calls fail over from a killed provider, and its session expires', async () => {
    await site.kill('a');
    equal(await callees(), 'b');
    await until('its registration is gone', async () => (await weights()) === '42');
    equal(await callees(), 'b');
    await zk.create(`${CONFIG}/${ROUTER}`, routeTo(ports.a));
    const refusal = await until('no provider is left', () => callees().then(() => null, String));
    match(refusal, /No provider available/);
  });
}
