import { expect, it } from 'vitest';
import { Writer } from '../common/base/writer.ts';
import { testCrc } from '../core/paxos/chain.test-helper.ts';
import { EntryKind } from '../core/paxos/entry.ts';
import { CommandKind } from '../core/state/command.ts';
import { encodeCommand, openingBody } from '../core/state/commands.test-helper.ts';
import { replayed } from './evidence.ts';

it('names an opening by the id that its session gets', () => {
  const hash = new Uint8Array(32);
  const provisional = { high: 0x0200_0005, low: 77 };
  const writer = new Writer();
  const body = openingBody(4_000, hash);
  writer.buffer(encodeCommand({ kind: CommandKind.openSession, ...provisional, body }));
  const entry = { slot: 1, round: 1, replica: 1, kind: EntryKind.batch, hash, atUs: 0 };
  const batch = writer.written();
  const [opened] = replayed([{ ...entry, body: batch, crc: testCrc(batch) }], () => {});
  expect(opened?.session).toBe(0x0200_0000_0000_0001n);
});
