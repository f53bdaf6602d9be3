import fc from 'fast-check';
import { utf8Encode } from '../../common/base/utf8.ts';
import { Writer } from '../../common/base/writer.ts';
import { Op } from '../../common/protocol/constants.ts';
import { NO_VERSION } from '../../common/protocol/exact.ts';
import { commandOf, encodePlain, type Intent, intent } from './arbitraries.test-helper.ts';
import { CommandFlag, CommandKind } from './command.ts';
import {
  encodeCommand,
  encodeWrite,
  identityOf,
  OPEN_ENTRIES,
  openEpochBody,
  openingBody,
  type Write,
} from './commands.test-helper.ts';
import { LEVEL_SUPPORTED } from './ensemble.ts';
import { withIdentities } from './ensemble-commands.ts';
import { Harness, type Result, stateAt } from './harness.test-helper.ts';
import { hashBytes, LANE_LOW } from './hash.ts';
import { Identities } from './identities.ts';
import { encodeMembership, type Membership } from './membership.ts';
import { Model } from './model.test-helper.ts';

const SEED = 20_261_125;
const COMMANDS = 400;
const EVERY = 40;

/** Seeded commands of every kind, including some that are refused, for a new golden log. */
export function goldenCommands(): Uint8Array[] {
  const model = new Model();
  model.level = LEVEL_SUPPORTED;
  const log = [
    encodeCommand({ kind: CommandKind.openEpoch, body: openEpochBody(false, LEVEL_SUPPORTED) }),
  ];
  const intents = fc.sample(intent, { seed: SEED, numRuns: COMMANDS });
  const openings = [1, 2, 3].map((session): Intent => {
    const [any] = intents as [Intent];
    return { ...any, kind: CommandKind.openSession, session, goodPassword: true };
  });
  for (const intended of [...openings, ...intents]) {
    const command = commandOf(intended, model);
    model.apply(command);
    log.push(encodePlain(command));
    if (log.length % EVERY === 0) {
      const commands = membershipCommands(model.zxid + 1);
      log.push(...commands);
      model.zxid += commands.length;
    }
  }
  log.push(...wrapCommands(model.zxid + 1));
  return [...log, setMembershipAfter(log)];
}

/** Takes each kind of write across version -1, which seeded commands rarely reach. */
function wrapCommands(zxid: number): Uint8Array[] {
  const session = sessionAt(zxid);
  const writes: Write[] = [
    { opcode: Op.createExact, path: '/wrap', newVersion: -2, aversion: -2 },
    { opcode: Op.setData, path: '/wrap', data: 'x', version: -2 },
    { opcode: Op.setACL, path: '/wrap', acl: OPEN_ENTRIES, version: -2 },
    { opcode: Op.createExact, path: '/wrap/exact', newVersion: -2 },
    { opcode: Op.setExact, path: '/wrap/exact', hasData: true, data: 'x', newVersion: NO_VERSION },
  ];
  const header = { kind: CommandKind.write, ...session, generation: 1, flags: CommandFlag.skipACL };
  const opening = openingBody(10_000, utf8Encode('hash'));
  const identities = new Identities([{ scheme: 'super', id: '' }]);
  return [
    encodeCommand({ kind: CommandKind.openSession, ...session, body: opening }),
    ...writes.map((write, i) =>
      encodeCommand({
        ...header,
        identities,
        opcode: write.opcode,
        sequence: i + 1,
        body: encodeWrite(write),
      }),
    ),
  ];
}

function sessionAt(zxid: number): { high: number; low: number } {
  return { high: 0x0100_0000 | Math.floor(zxid / 2 ** 32), low: zxid | 0 };
}

/** Gives every member a new identity. */
function setMembershipAfter(log: readonly Uint8Array[]): Uint8Array {
  const harness = new Harness(stateAt(1));
  for (const command of log) harness.apply(command);
  const present = harness.state.membership as Membership;
  const members = present.members.map((member) => ({
    ...member,
    identity: identityOf(member.id + 200),
  }));
  const body = new Writer();
  encodeMembership(body, { ...present, number: present.number + 1, members });
  return encodeCommand({ kind: CommandKind.setMembership, body: body.written() });
}

/** These use their own session, so that the others' sequence numbers still match the model. */
function membershipCommands(zxid: number): Uint8Array[] {
  const session = sessionAt(zxid);
  const opening = openingBody(10_000, utf8Encode('hash'));
  const change = reconfigBody('server.5=zk5:2888:3888;2181', '4', 5);
  const replace = reconfigBody('replace.3', null, 3);
  const identities = new Identities([{ scheme: 'super', id: '' }]);
  const flags = CommandFlag.reconfigEnabled | CommandFlag.standaloneEnabled;
  const write = { kind: CommandKind.write, opcode: Op.reconfig, ...session, generation: 1 };
  return [
    encodeCommand({ kind: CommandKind.openSession, ...session, body: opening }),
    encodeCommand({ ...write, sequence: 1, identities, flags, body: change }),
    encodeCommand({ ...write, sequence: 2, identities, body: replace }),
    encodeCommand({ ...write, sequence: 3, flags, body: reconfigBody('malformed', null, 3) }),
  ];
}

function reconfigBody(joining: string, leaving: string | null, id: number): Uint8Array {
  const request = new Writer();
  request.ustring(joining);
  request.ustring(leaving);
  request.ustring(null);
  request.i64(-1);
  return withIdentities(request.written(), new Map([[id, identityOf(id + 100)]]));
}

/** One line per command: the command in hex, the digest after it, and a hash of the outcome. */
export function goldenLine(harness: Harness, bytes: Uint8Array): string {
  const result = harness.apply(bytes);
  return `${toHex(bytes)} ${harness.digest} ${outcomeHash(result)}`;
}

function outcomeHash(result: Result): number {
  const text = JSON.stringify({ ...result, body: toHex(result.body) });
  return hashBytes(LANE_LOW, utf8Encode(text));
}

export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

export function fromHex(text: string): Uint8Array {
  return Uint8Array.from(text.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}
