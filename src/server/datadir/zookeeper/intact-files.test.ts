import { describe, expect, it } from 'vitest';
import { RECORD_BYTES_MAX } from './format.ts';
import { TransactionLogBuilder } from './history.test-helper.ts';
import { read } from './reader.test-helper.ts';

const inCharset = (limit: number) => (path: string) =>
  Buffer.from([...path].map((one) => (one.charCodeAt(0) > limit ? 0x3f : one.charCodeAt(0))));

function nonAsciiHistory(limit: number) {
  const history = new TransactionLogBuilder();
  history.pathBytes = inCharset(limit);
  const session = history.openSession();
  history.create('/café', 'x'.repeat(5_000));
  history.create('/café/plain');
  history.create('/café/锁', '', { owner: session });
  history.create('/zookeeper/quota/café');
  history.create('/über');
  history.setData('/café/plain', 'new');
  history.delete('/über');
  history.closeSession(session);
  history.create('/日本');
  return history;
}

describe("a digest in Java's default charset", () => {
  it.each([
    ['US-ASCII', 0x7f],
    ['ISO-8859-1', 0xff],
  ])('is verified after every transaction in %s', async (_, limit) => {
    const history = nonAsciiHistory(limit);
    for (const { zxid } of history.entries) {
      const data = await read({ 'log.100000001': history.log(0, zxid) });
      expect(data).toMatchObject({ verifiedZxid: zxid, warnings: [] });
    }
  });

  it('is verified after ZooKeeper has restarted with another locale', async () => {
    const history = nonAsciiHistory(0x7f);
    history.pathBytes = null;
    history.create('/café/später');
    expect((await read(history.files())).verifiedZxid).toBe(history.zxid);
  });

  it('does not hide a real mismatch', async () => {
    const history = nonAsciiHistory(0x7f);
    history.pathBytes = (path) => inCharset(0x7f)(path.replace('plain', 'other'));
    history.create('/last');
    await expect(read(history.files())).rejects.toThrow('digest mismatch');
  });
});

describe('a log entry above the limit', () => {
  const history = new TransactionLogBuilder();
  history.create('/small');
  const start = history.log().length;
  history.create('/large', 'x'.repeat(RECORD_BYTES_MAX));
  const log = history.log();

  it('is refused if it is complete', async () => {
    await expect(read({ 'log.100000001': log })).rejects.toThrow(
      new RegExp(`byte ${start}: a transaction of \\d+ bytes exceeds the limit of 64 MiB`),
    );
  });

  it('is a torn write if it is not', async () => {
    const { warnings } = await read({ 'log.100000001': log.subarray(0, start + 1_000) });
    expect(warnings).toEqual([expect.stringContaining('ignored an incomplete last entry')]);
  });
});
