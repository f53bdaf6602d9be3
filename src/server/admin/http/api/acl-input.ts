import { type AclEntry, lacksHash } from '../../../../common/protocol/acl.ts';
import { type AclList, parseEntry } from '../../../../common/subtree/acl.ts';
import {
  type DigestUse,
  digestId,
  hashPasswords,
  hashTest,
  isRedacted,
  userOf,
} from '../../../../common/subtree/digest.ts';
import { SubtreeError } from '../../../../common/subtree/errors.ts';
import { eachPaced } from '../../../../common/subtree/pace.ts';
import type { Subtree } from '../../../../common/subtree/read.ts';
import { expandAcl } from '../../../../core/state/acl-rules.ts';
import type { NewAclItem } from '../api-types.ts';
import type { HttpCall } from '../call.ts';

const FORMS = 'give only the user in "id", and either "password" or "hash"';

const ENTRY_PROBLEMS = new Map([
  ['world', 'the only id of the scheme world is "anyone"'],
  ['auth', 'the scheme auth stands for the user who is logged in; log in, or name a user'],
  ['digest', 'the scheme digest must be enabled, and needs a user with a password or hash'],
  ['ip', 'the scheme ip needs an address, or a network such as 10.0.0.0/8'],
  ['sasl', 'the scheme sasl must be enabled, and needs a user or a Kerberos principal'],
  ['x509', 'the scheme x509 must be enabled, and needs a distinguished name such as CN=app'],
]);

/** Why no login matches a digest id. */
type Doubt = 'ambiguous' | 'otherAlgorithm' | 'notAHash';

/** The ACL entries of a request, with their passwords hashed. No message repeats a digest id. */
export class AclInput {
  readonly entries: AclList;
  /** The entries with a password, as `user:password`, because an ACL may hold one in clear text. */
  readonly unhashed: AclEntry[] = [];
  private readonly call: HttpCall;
  private readonly use: DigestUse;
  private readonly algorithm: string;
  private readonly hasOwnHash: (entry: AclEntry) => boolean;
  /** By id. */
  private readonly doubts = new Map<string, Doubt>();

  constructor(call: HttpCall, items: readonly NewAclItem[], use: DigestUse = 'grant') {
    this.call = call;
    this.use = use;
    this.algorithm = call.port.config.digestAlg;
    this.hasOwnHash = hashTest(this.algorithm);
    this.entries = items.map((item) => this.entryOf(item));
  }

  /** False if `review` has nothing to judge. */
  get hasDoubts(): boolean {
    return this.doubts.size > 0;
  }

  /** Names the entry that the server would refuse, which its own error code does not. */
  checkEntries(): void {
    const { identities, flags } = this.call.session.connection;
    const at = this.entries.findIndex((entry) => expandAcl([entry], identities, flags) === null);
    const scheme = this.entries[at]?.scheme;
    if (scheme === undefined) return;
    const problem =
      ENTRY_PROBLEMS.get(scheme) ?? 'the scheme must be world, auth, digest, ip, sasl or x509';
    throw invalid(`entry ${at + 1} of the ACL is invalid: ${problem}`);
  }

  /** Judges the ids that are not stored yet by the resulting ACLs. Throws, or returns warnings. */
  async review(stored: readonly AclList[], resulting: readonly AclList[]): Promise<string[]> {
    const doubts = new Map(this.doubts);
    await eachPaced(stored, (acl) => {
      for (const { scheme, id } of acl) if (scheme === 'digest') doubts.delete(id);
    });
    const admitted = new Set([...doubts.keys()].map(userOf));
    await eachPaced(new Set(resulting), (acl) => {
      const users = this.usersOf(acl);
      for (const user of admitted) if (!users.has(user)) admitted.delete(user);
    });
    return [...doubts].flatMap(([id, doubt]) => {
      const user = userOf(id);
      if (doubt === 'notAHash')
        throw invalid(`the hash of ${user} is not a hash in base64; give a password in "password"`);
      const other = `a hash of another algorithm than digestAlg (${this.algorithm})`;
      if (doubt === 'otherAlgorithm')
        return admitted.has(user) ? [] : `${user} has only ${other}, which matches no login`;
      const problem = `a digest id of ${user} could hold a password, or ${other}`;
      if (!admitted.has(user)) throw invalid(`${problem}; ${FORMS}`);
      return `${problem}, and is stored as given; ${FORMS}`;
    });
  }

  private entryOf({ scheme, id, perms: letters, password, hash }: NewAclItem): AclEntry {
    const perms = parseEntry(`::${letters}`, () => {})[0]?.perms ?? 0;
    const forms = [password, hash].filter((one) => one !== undefined).length;
    if (forms > 0 && (forms > 1 || scheme !== 'digest' || id.includes(':')))
      throw invalid(`a password or hash needs the scheme digest; ${FORMS}`);
    if (password !== undefined) {
      this.unhashed.push({ scheme, perms, id: `${id}:${password}` });
      return { scheme, perms, id: digestId(id, password, this.algorithm, this.use) };
    }
    const entry = { scheme, perms, id: hash === undefined ? id : `${id}:${hash}` };
    if (scheme !== 'digest' || this.hasOwnHash(entry)) return entry;
    if (isRedacted(entry)) throw invalid(`the hash of ${userOf(id)} is hidden as x; ${FORMS}`);
    if (hash !== undefined)
      this.doubts.set(entry.id, lacksHash(entry) ? 'notAHash' : 'otherAlgorithm');
    else if (lacksHash(entry)) {
      this.unhashed.push(entry);
      return hashPasswords([entry], this.algorithm, this.use)[0] ?? entry;
    } else this.doubts.set(entry.id, 'ambiguous');
    return entry;
  }

  /** The digest users to whom an ACL grants something. `auth` stands for the caller. */
  private usersOf(acl: AclList): Set<string> {
    const own = this.call.session.connection.identities.list;
    const usable = acl
      .flatMap((entry) =>
        entry.scheme === 'auth' ? own.map((one) => ({ ...entry, ...one })) : entry,
      )
      .filter((entry) => entry.perms !== 0 && this.hasOwnHash(entry));
    return new Set(usable.map(({ id }) => userOf(id)));
  }
}

/** A dump holds the ids that its source had stored, so they are written as given. */
export async function dumpAclWarnings(call: HttpCall, { znodes }: Subtree): Promise<string[]> {
  const { digestAlg } = call.port.config;
  const hasOwnHash = hashTest(digestAlg);
  let warning: string | undefined;
  await eachPaced(znodes, ({ path, acl }) => {
    const digests = acl?.filter(({ scheme }) => scheme === 'digest') ?? [];
    const users = new Set(digests.filter(hasOwnHash).map(({ id }) => userOf(id)));
    const entry = digests.find((one) => !users.has(userOf(one.id)) && !lacksHash(one));
    if (entry === undefined) return;
    warning ??= `the digest id of ${userOf(entry.id)} on ${path} is not a hash of digestAlg (${digestAlg}), so it matches no login; a dump must hold hashes, not passwords`;
  });
  return warning === undefined ? [] : [warning];
}

function invalid(message: string): SubtreeError {
  return new SubtreeError('invalidACL', message);
}
