import * as z from 'zod';
import type { AclEntry } from '../../../protocol/acl.ts';
import { parseEntry } from '../../../subtree/acl.ts';
import { hashPasswords, lacksHash } from '../../../subtree/digest.ts';
import type { AclItem } from '../api-types.ts';
import type { HttpCall } from '../call.ts';
import { badRequest } from '../errors.ts';

export const ENTRIES_MAX = 1_000;

export const aclItems: z.ZodType<AclItem[]> = z.array(
  z.strictObject({
    scheme: z.string(),
    id: z.string().describe('For digest: user:hash, or user:password, which is hashed.'),
    perms: z.string().regex(/^[cdrwa]*$/),
  }),
);

/** The length is checked first, because zod would report every one of a million bad entries. */
export const aclSchema: z.ZodType<AclItem[]> = z.preprocess((value) => {
  if (!Array.isArray(value) || value.length <= ENTRIES_MAX) return value;
  throw badRequest(`acl: must have at most ${ENTRIES_MAX} entries`);
}, aclItems);

/** Hashes the passwords of digest entries. Stored as given, they would match no login. */
export function aclOf({ port }: HttpCall, items: readonly AclItem[]): AclEntry[] {
  const entries = items.map(({ scheme, id, perms }) => {
    const [parsed] = parseEntry(`::${perms}`, () => {});
    return { scheme, id, perms: parsed?.perms ?? 0 };
  });
  // A hash of another algorithm is kept: it may prepare a change of digestAlg.
  return entries.flatMap((entry) =>
    lacksHash(entry) ? hashPasswords([entry], port.config.digestAlg) : [entry],
  );
}
