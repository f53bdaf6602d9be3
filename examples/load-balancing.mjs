// Load balancing: instances register themselves, and requests fail over when one goes down.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Balancer, Service, serviceFetch } from 'quoll';
import { withServer } from './with-server.mjs';

async function startInstance(zk, name) {
  const server = createServer((_, response) => response.end(name));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { address, port } = server.address();
  const check = ({ signal }) => fetch(`http://${address}:${port}/health`, { signal });
  await new Service(zk, '/services/web').register({ address, port }, { check });
  return () => server.close().closeAllConnections();
}

await withServer(async (providerZk, consumerZk) => {
  const stopBlue = await startInstance(providerZk, 'blue');
  const stopGreen = await startInstance(providerZk, 'green');

  const web = await new Service(consumerZk, '/services/web').start();
  const fetchWeb = serviceFetch(new Balancer(consumerZk, web));
  const get = async () => (await fetchWeb('/')).text();
  console.log(...[await get(), await get()].sort()); // → blue green

  stopBlue();
  console.log(await get(), await get()); // → green green
  stopGreen();
});
