import { expect, it } from 'vitest';
import { accessOptions } from './access-options.ts';

const ACLS = {
  open: [{ scheme: 'world', id: 'anyone', perms: 'cdrwa' }],
  private: [{ scheme: 'digest', id: 'app:aGFzaA==', perms: 'cdrwa' }],
  hidden: [{ scheme: 'digest', id: 'app:x', perms: 'cr' }],
  unknown: null,
};

it.each([
  ['open', 'parent'],
  ['private', 'parent'],
  ['hidden', null],
  ['unknown', null],
])('a new child of a parent whose ACL is %s prefers %s', (parent, expected) => {
  expect(accessOptions(ACLS[parent], null, 'parent').preferred).toBe(expected);
});

it.each([
  ['private', 'last'],
  ['hidden', null],
  ['unknown', null],
])('a restored znode whose last ACL is %s prefers %s, below any parent', (last, expected) => {
  for (const parent of Object.values(ACLS))
    expect(accessOptions(parent, ACLS[last], 'last').preferred).toBe(expected);
});
