import { utf8Encode } from '../../../common/base/utf8.ts';
import type { Checksums } from '../../../common/io/checksums.ts';
import type { Peer } from '../../../common/io/network.ts';
import { isVoter, type NamedServer } from '../../../common/protocol/ensemble-text.ts';
import { hasWildcard } from '../../../common/protocol/server-line.ts';
import { type Membership, membershipText } from '../../../core/state/membership.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { peerAddresses } from '../voters.ts';
import { addressesOf, isAloneAtOwnAddress, pointsAtLog, sameAddress } from './addresses.ts';
import type { PeerNotesStore } from './peer-notes-store.ts';
import {
  addressesOfAll,
  addressTexts,
  areDisjoint,
  boundTo,
  isForeign,
  type UsedAddresses,
  usedWith,
} from './used-addresses.ts';

export interface PeerAddressBookOptions {
  readonly serverId: number;
  /** The server lines of the configuration files. */
  readonly files: readonly NamedServer[];
  readonly membership: () => Membership | null;
  readonly peerNotes: Pick<PeerNotesStore, 'trustsLog' | 'trustLog' | 'used' | 'knownVoters'>;
  readonly checksums: Checksums;
  /** The addresses in the log may be dialled from now on. */
  readonly onTrust: () => void;
}

interface DerivedAddresses {
  readonly membership: Membership | null;
  readonly trustsLog: boolean;
  readonly members: readonly PeerAddress[];
  readonly present: readonly string[];
}

/**
 * Where the other members are. The log of a copied directory has the addresses of the ensemble that
 * it was copied from, so after a change of the server lines those are not dialled until there is
 * evidence that the operator means that ensemble.
 */
export class PeerAddressBook {
  private readonly options: PeerAddressBookOptions;
  /** The cached checksum of the latest membership. */
  private summed: { readonly membership: Membership; readonly checksum: number } | null = null;
  private cache: DerivedAddresses | null = null;
  /** The server lines as they are on disk now, which an operator edits before a rolling restart. */
  edited: readonly NamedServer[] = [];

  constructor(options: PeerAddressBookOptions) {
    this.options = options;
  }

  /** All members, each with the addresses that are dialled first. There may be none. */
  members(): readonly PeerAddress[] {
    return this.derived.members;
  }

  /** Keepalives and periodic checks ask for these several times a second. */
  private get derived(): DerivedAddresses {
    const { files, peerNotes } = this.options;
    const { trustsLog } = peerNotes;
    const membership = this.options.membership();
    if (this.cache?.membership === membership && this.cache.trustsLog === trustsLog)
      return this.cache;
    const present = addressesOfAll([...files, ...(trustsLog ? (membership?.members ?? []) : [])]);
    this.cache = { membership, trustsLog, members: this.listMembers(), present };
    return this.cache;
  }

  private listMembers(): PeerAddress[] {
    const { files, membership, peerNotes } = this.options;
    const members = peerAddresses(files, membership());
    if (peerNotes.trustsLog) return members;
    return members.map((one) => ({ ...one, addresses: addressesOf(files, one.serverId) }));
  }

  /** The addresses from the log and the files at which a server may be dialled. */
  configured(id: number): Peer[] {
    const logged = this.options.peerNotes.trustsLog ? this.logged(id) : [];
    return distinct([...logged, ...this.inFiles(id)]);
  }

  /** True if the files or the log have this address for the server. */
  lists(id: number, address: Peer): boolean {
    return [...this.logged(id), ...this.inFiles(id)].some((one) => sameAddress(one, address));
  }

  /** True if the files or the log have a line for the server. */
  hasLineFor(id: number): boolean {
    const { files, membership } = this.options;
    return [...files, ...this.edited, ...(membership()?.members ?? [])].some(
      (one) => one.id === id,
    );
  }

  /** The addresses in this server's own line, as `host:port`. */
  get own(): string[] {
    return addressTexts(addressesOf(this.options.files, this.options.serverId));
  }

  /** The other voters in the log, and those in the files that have not been removed. */
  get otherVoters(): number[] {
    const { files, membership, peerNotes, serverId } = this.options;
    const added = files.filter(({ id }) => !peerNotes.knownVoters.includes(id));
    const ids = [...added, ...(membership()?.members ?? [])].filter(isVoter).map(({ id }) => id);
    return [...new Set(ids)].filter((id) => id !== serverId);
  }

  /** The addresses of the ensemble that this server is meant to be in. */
  get present(): readonly string[] {
    return this.derived.present;
  }

  /** The same, with those that this volume was used with. */
  get known(): string[] {
    const { current, former } = this.options.peerNotes.used;
    return [...new Set([...this.present, ...addressesOfAll(this.edited), ...current, ...former])];
  }

  /**
   * The file of a new server may list only one member, whose other addresses it cannot know. Until
   * this volume has been used, a shared address therefore makes all of a peer's addresses known.
   */
  learnFrom({ current }: UsedAddresses): void {
    const { peerNotes } = this.options;
    if (peerNotes.used.current.length === 0 && !areDisjoint(current, this.present))
      peerNotes.used = boundTo(peerNotes.used, current);
  }

  /** True for a volume that was last used in a clone of this ensemble, or in its source. */
  isForeign(
    id: number,
    { current }: UsedAddresses,
    known: readonly string[] = this.known,
  ): boolean {
    return isForeign(current, addressTexts(this.configured(id)), known);
  }

  /** Call when an entry of the current leader is decided here. */
  noteUse(): void {
    const { files, peerNotes } = this.options;
    // Each of two such servers would record only the other's address.
    if (files.length === 2 && files.some(hasWildcard) && !peerNotes.trustsLog) return;
    peerNotes.used = usedWith(peerNotes.used, this.present);
  }

  /** Identifies the membership whose addresses this server dials; 0 if it dials none. */
  get trustedMembership(): number {
    return this.options.peerNotes.trustsLog ? this.checksum() : 0;
  }

  /**
   * Trusts the log if the files point at it. A sole member has no peer to compare; once it
   * leads, every later address is its own ensemble's decision.
   */
  review(isLeading: boolean): void {
    const { files, membership, peerNotes, serverId } = this.options;
    const members = membership()?.members;
    if (peerNotes.trustsLog || members === undefined) return;
    const isAlone = isLeading && isAloneAtOwnAddress(files, members, serverId);
    if (isAlone || pointsAtLog(files, members, serverId)) this.trust();
  }

  /**
   * A connected member that dials the addresses of the same membership shows that this server is
   * part of that ensemble: it has called, or the files name it.
   */
  vouchedBy(trustedMembership: number): void {
    const own = this.checksum();
    if (own !== 0 && trustedMembership === own) this.trust();
  }

  private trust(): void {
    const { peerNotes, onTrust } = this.options;
    if (peerNotes.trustsLog) return;
    peerNotes.trustLog();
    onTrust();
  }

  private inFiles(id: number): Peer[] {
    return addressesOf([...this.options.files, ...this.edited], id);
  }

  private logged(id: number): Peer[] {
    return addressesOf(this.options.membership()?.members ?? [], id);
  }

  private checksum(): number {
    const membership = this.options.membership();
    if (membership === null) return 0;
    if (this.summed?.membership !== membership) {
      // The version can change while the members stay, and a server that cannot dial stays behind.
      const text = utf8Encode(membershipText({ ...membership, version: 0 }));
      const checksum = this.options.checksums.crc32(text, 0, text.length, 0) | 1;
      this.summed = { membership, checksum };
    }
    return this.summed.checksum;
  }
}

export function distinct(addresses: readonly Peer[]): Peer[] {
  return addresses.filter(
    (one, i) => addresses.findIndex((other) => sameAddress(one, other)) === i,
  );
}
