import { Perm } from './constants.ts';

/** An authenticated id, such as a digest user or an IP address. */
export interface Identity {
  readonly scheme: string;
  readonly id: string;
}

/** An identity and its permissions: `perms` is a sum of {@link Perm} bits. */
export interface AclEntry extends Identity {
  readonly perms: number;
}

export const OPEN_ACL: readonly AclEntry[] = [{ scheme: 'world', id: 'anyone', perms: Perm.all }];
