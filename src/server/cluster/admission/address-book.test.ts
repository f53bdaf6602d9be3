import { expect, it } from 'vitest';
import { crc32 } from '../../../common/base/crc32.ts';
import { genesisMembership } from '../../../core/state/commands.test-helper.ts';
import { PeerAddressBook, type PeerAddressBookOptions } from './address-book.ts';

it('derives the addresses again when the membership or the trust in the log changes', () => {
  let membership = genesisMembership();
  const peerNotes = { trustsLog: false };
  const options = {
    serverId: 1,
    files: [],
    membership: () => membership,
    peerNotes,
    checksums: { crc32 },
  };
  const book = new PeerAddressBook(options as unknown as PeerAddressBookOptions);
  expect(book.present).toEqual([]);
  peerNotes.trustsLog = true;
  expect(book.present).toHaveLength(4);
  const checksum = book.trustedMembership;
  membership = { ...membership, members: membership.members.slice(0, 3) };
  expect(book.present).toHaveLength(3);
  expect(book.trustedMembership).not.toBe(checksum);
});
