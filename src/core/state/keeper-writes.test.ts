import { describe, expect, it } from 'vitest';
import { RECURSIVE_DELETE_ZNODES_MAX } from '../../common/base/limits.ts';
import { Reader } from '../../common/base/reader.ts';
import { Err, Op, Perm } from '../../common/protocol/constants.ts';
import { decodeMultiReply } from '../../common/protocol/multi.ts';
import { TRAITS } from '../../common/protocol/traits.ts';
import { FeatureLevelError, LEVEL_SUPPORTED, Level } from './ensemble.ts';
import { Harness, stateAt } from './harness.test-helper.ts';

function start(level = LEVEL_SUPPORTED) {
  const harness = new Harness(stateAt(level));
  return { harness, client: harness.open() };
}

function fill(client, parent, count) {
  client.create(parent);
  const ops = Array.from({ length: count }, (_, i) => ({
    opcode: Op.create,
    path: `${parent}/${i}`,
  }));
  expect(client.send({ opcode: Op.multi, ops }).changes).toHaveLength(count);
}

const recursive = (path) => ({ opcode: Op.removeRecursive, path });

describe('feature levels', () => {
  const later = Object.entries(TRAITS).filter(([, { write }]) => write?.level > 1);

  it.each(later)('replays %s as malformed before its level, also in a multi', (name, { write }) => {
    const op = { opcode: Op[name], path: '/zookeeper/quota/a' };
    const before = start(write.level - 1).client;
    expect(before.send(op).error).toBe(Err.marshallingError);
    expect(before.multi(op).error).toBe(Err.marshallingError);
    expect(start(write.level).client.send(op).error).not.toBe(Err.marshallingError);
  });

  it('a replica stops at a write that it does not know', () => {
    const { client } = start(Level.unknownWriteStops);
    const send = () => client.send({ opcode: 509, path: '/a' });
    expect(send).toThrow(FeatureLevelError);
    expect(send).toThrow('a write with the unknown opcode 509');
  });

  it('replays an unknown write as an error below level 3', () => {
    expect(start(2).client.send({ opcode: 509, path: '/a' }).error).toBe(Err.marshallingError);
  });

  it("an unknown part of a multi is the client's fault and stops no replica", () => {
    expect(start().client.multi({ opcode: 509, path: '/a' }).error).toBe(Err.marshallingError);
  });
});

describe('a recursive delete', () => {
  it("fails whole above the server's limit, which the parts of a multi share", () => {
    const { harness, client } = start();
    fill(client, '/a', RECURSIVE_DELETE_ZNODES_MAX);
    client.create('/b');
    const { count } = harness.state.tree;
    expect(client.send(recursive('/a'))).toMatchObject({ error: Err.notEmpty, changes: [] });
    client.delete('/a/0');
    const { body } = client.multi(recursive('/a'), recursive('/b'));
    expect(decodeMultiReply(new Reader(body)).map(({ err }) => err)).toEqual([0, Err.notEmpty]);
    expect(harness.state.tree.count).toBe(count - 1);
    expect(client.send(recursive('/a')).changes).toHaveLength(RECURSIVE_DELETE_ZNODES_MAX);
  });

  it("does not reveal a subtree's size to a caller without permission", () => {
    const { client } = start();
    fill(client, '/a', 3);
    const acl = [{ perms: Perm.admin, scheme: 'world', id: 'anyone' }];
    expect(client.send({ opcode: Op.setACL, path: '/a', acl }).error).toBe(Err.ok);
    for (const limit of [1, 4]) {
      expect(client.send({ ...recursive('/a'), limit }).error).toBe(Err.noAuth);
    }
  });

  it('fails whole if the paths together are too long', () => {
    const { harness, client } = start();
    const parent = `/${'p'.repeat(100_000)}`;
    fill(client, parent, 170);
    expect(client.send(recursive(parent)).error).toBe(Err.notEmpty);
    for (let i = 0; i < 10; i++) client.delete(`${parent}/${i}`);
    expect(client.send(recursive(parent)).error).toBe(Err.ok);
    expect(harness.children('/')).toEqual(['zookeeper']);
  });

  it("takes other sessions' ephemerals off their lists", () => {
    const { harness, client } = start();
    const owner = harness.open();
    client.create('/a');
    owner.create('/a/e', '', 1);
    expect(client.send(recursive('/a')).changes).toEqual(['deleted /a/e', 'deleted /a']);
    expect(owner.close().changes).toEqual([]);
  });
});
