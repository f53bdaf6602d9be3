// Data synchronisation: every process has a local copy of one map, and updates are atomic.
import { SharedMap } from 'quoll';
import { withServer } from './with-server.mjs';

await withServer(async (zkA, zkB) => {
  const a = await new SharedMap(zkA, '/stock').start();
  const b = await new SharedMap(zkB, '/stock').start();

  const changes = b.changes();
  await a.set('apples', 10);
  await changes.next();
  console.log('b sees:', b.get('apples')); // → b sees: 10

  const sell = (stock) => stock.update('apples', (count) => count - 1);
  const left = await Promise.all([a, b, a, b].map(sell));
  console.log('left after four sales:', Math.min(...left)); // → left after four sales: 6
});
