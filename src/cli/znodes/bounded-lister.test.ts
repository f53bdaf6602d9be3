import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { BoundedLister } from './bounded-lister.ts';

it('reports a parent whose listing is too large, and lists the others', async () => {
  const server = await startServer();
  onTestFinished(() => server.close());
  const zk = await connect(server.connectString, { maxFrameBytes: 100_000 });
  onTestFinished(() => zk.close());
  await Promise.all([zk.create('/long'), zk.create('/short')]);
  const paths = Array.from({ length: 200 }, (_, i) => [
    `/long/${i}`.padEnd(999, 'x'),
    `/short/${i}`,
  ]);
  await Promise.all(paths.flat().map((path) => zk.create(path)));
  const lister = new BoundedLister(zk);
  const listings = await Promise.all([lister.list('/long'), lister.list('/short')]);
  expect(listings.map(({ children }) => children.length)).toEqual([0, 200]);
  expect([...lister.unlisted]).toEqual(['/long']);
});
