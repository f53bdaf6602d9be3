import { expect, it } from 'vitest';
import { Err, Op, Perm } from '../protocol/constants.ts';
import { protocolTree } from './protocol-tree.ts';
import { withTemporaryEntries } from './temporary-acl.ts';

it('asks for a login if the server cannot report the address of an anonymous client', async () => {
  const rejected = { type: Op.error, err: Err.invalidACL, result: null };
  const call = (type) =>
    type === Op.multi
      ? Promise.resolve([rejected, rejected])
      : Promise.reject({ code: 'unimplemented' });
  const acl = [{ scheme: 'world', id: 'anyone', perms: Perm.read }];
  const creates = ['/a', '/a/b'].map((path) => ({ kind: 'create', path, data: null, acl }));
  await expect(withTemporaryEntries(protocolTree({ call }, 1_000), creates)).rejects.toMatchObject({
    name: 'SubtreeError',
    message: expect.stringContaining('Authenticate, or copy without the ACLs'),
  });
});
