import { expect, it } from 'vitest';
import type { Writer } from '../../common/base/writer.ts';
import { Op, Perm } from '../../common/protocol/constants.ts';
import type { Acl } from '../../core/state/acl.ts';
import { Harness } from '../../core/state/harness.test-helper.ts';
import { ChangeBuffer } from './change-buffer.ts';
import type { RecordView } from './record.ts';

const MIB = 1024 * 1024;

function start(capacity: number, Kind = ChangeBuffer) {
  const harness = new Harness();
  const zk = harness.open();
  const changeBuffer = new Kind(harness.state, capacity);
  harness.state.observe(changeBuffer);
  return { zk, changeBuffer };
}

function pathsIn(changeBuffer: ChangeBuffer, record: RecordView): string[] {
  const paths: string[] = [];
  for (let at = changeBuffer.start; at < changeBuffer.end; at = record.next) {
    paths.push(changeBuffer.read(at, record).path);
  }
  return paths;
}

it('a new history allocates only a part of a large capacity', () => {
  expect(start(32 * MIB).changeBuffer.newView().bytes.length).toBe(4 * MIB);
});

it.each([4 * MIB + 8, 6 * MIB])(
  'a view made earlier reads every record while a ring of %i bytes grows and wraps',
  (capacity) => {
    const { zk, changeBuffer } = start(capacity);
    const record = changeBuffer.newView();
    const data = 'x'.repeat(MIB / 4);
    const fitting = Math.floor(capacity / data.length) - 2;
    const created: string[] = [];
    for (let i = 0; i < 2 * fitting; i++) {
      created.push(`/${i}`);
      zk.create(`/${i}`, data);
      const kept = pathsIn(changeBuffer, record);
      expect(kept.length).toBeGreaterThanOrEqual(Math.min(created.length, fitting));
      expect(kept).toEqual(created.slice(-kept.length));
    }
    expect(record.bytes.length).toBe(capacity);
  },
);

class EncodingFromTree extends ChangeBuffer {
  override dataSet(request: DataView, from: number, _to: number, _reply: Writer, acl: Acl): void {
    const path = new Uint8Array(request.buffer, request.byteOffset + from + 4);
    const length = request.getInt32(from);
    this.dataChanged(this.state.find(path, 0, length), path, 0, length, acl);
  }
}

it('a record copied from a setData equals the one encoded from the tree', () => {
  const [copied, encoded] = [ChangeBuffer, EncodingFromTree].map((Kind) => {
    const { zk, changeBuffer } = start(MIB, Kind);
    zk.create('/open');
    zk.create('/unreadable', '', 0, [{ perms: Perm.write, scheme: 'world', id: 'anyone' }]);
    for (const path of ['/open', '/unreadable']) {
      for (const data of [null, '', 'a', 'ab', 'abc', 'x'.repeat(100), 'x'.repeat(40_000)]) {
        zk.setData(path, data);
        const set = { opcode: Op.setData, path, data, version: -1 };
        zk.multi(set, set);
      }
    }
    expect(pathsIn(changeBuffer, changeBuffer.newView())).toHaveLength(2 + 2 * 7 * 3);
    return Buffer.concat(changeBuffer.save()).toString('hex');
  });
  expect(copied).toBe(encoded);
});
