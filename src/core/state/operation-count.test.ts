import { expect, test } from 'vitest';
import { Op } from '../../common/protocol/constants.ts';
import { Harness } from './harness.test-helper.ts';

const EPHEMERAL = 1;
const creates = (flags: number) =>
  Array.from({ length: 100 }, (_, i) => ({ opcode: Op.create, path: `/a/${i}`, flags }));

function setUp() {
  const harness = new Harness();
  const client = harness.open();
  client.create('/a');
  const operationsOf = (work: () => void): number => {
    const before = harness.state.operations;
    work();
    return harness.state.operations - before;
  };
  return { client, operationsOf };
}

test('a write counts once, however large it is and whether or not it succeeds', () => {
  const { client, operationsOf } = setUp();
  expect(operationsOf(() => client.setData('/a', 'x'.repeat(100_000)))).toBe(1);
  expect(operationsOf(() => client.delete('/missing'))).toBe(1);
});

test('a multi counts by its operations, also if it is rolled back', () => {
  const { client, operationsOf } = setUp();
  const failing = { opcode: Op.delete, path: '/missing' };
  expect(operationsOf(() => client.multi(...creates(0), failing))).toBe(102);
  expect(operationsOf(() => client.multi(...creates(0)))).toBe(101);
});

test.each(['close', 'expire'] as const)(
  'a session that ends by %s counts its ephemerals',
  (end) => {
    const { client, operationsOf } = setUp();
    client.multi(...creates(EPHEMERAL));
    expect(operationsOf(() => client[end]())).toBe(101);
  },
);

test('a recursive delete counts its znodes', () => {
  const { client, operationsOf } = setUp();
  client.multi(...creates(0));
  expect(operationsOf(() => client.send({ opcode: Op.removeRecursive, path: '/a' }))).toBe(102);
});
