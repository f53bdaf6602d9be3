import { InvalidArgumentError, Option } from 'commander';
import { attempt } from '../../common/base/attempt.ts';
import { printable } from '../../common/base/printable.ts';
import { type AclList, entryText, parseAcl } from '../../common/subtree/acl.ts';
import { changeAcls, listAcls } from '../../common/subtree/change-acl.ts';
import { hashPasswords, hashTest, isAmbiguous, userOf } from '../../common/subtree/digest.ts';
import { hasCode } from '../../common/subtree/errors.ts';
import { somePaths } from '../../common/subtree/paths.ts';
import { confirm } from '../connection/operator.ts';
import { InvocationError } from '../exit-code.ts';
import { printWarning, type Terminal } from '../terminal.ts';
import { count } from './format.ts';
import type { ZnodeRun } from './run.ts';
import { withSteps } from './steps.ts';

export interface DigestArguments {
  readonly digestAlg?: string;
}

export function aclOption(flag: string, help: string): Option {
  return new Option(`${flag} <scheme:id:perms,...>`, help).argParser((text) =>
    parseAcl(text, (problem) => {
      throw new InvalidArgumentError(problem);
    }),
  );
}

export function digestOption(): Option {
  const help = "the servers' digestAlg, which hashes digest:user:password (default: SHA1)";
  return new Option('--digest-alg <name>', help).env('QUOLL_DIGEST_ALG').argParser((name) => {
    if (attempt(() => hashPasswords([], name)) !== null) return name;
    throw new InvalidArgumentError('It must be a hash such as SHA1, SHA-256 or SHA3-256.');
  });
}

/** Hashes the passwords in an ACL that a user typed. `terminal` is null for entries to remove. */
export function usableAcl(
  acl: AclList,
  { digestAlg }: DigestArguments,
  terminal: Terminal | null,
): AclList {
  try {
    const hashed = hashPasswords(acl, digestAlg, terminal === null ? 'revoke' : 'grant');
    const result = acl.map((entry, i) =>
      digestAlg === undefined && isAmbiguous(entry) ? entry : (hashed[i] ?? entry),
    );
    if (terminal === null) return result;
    const admitted = result.filter(hashTest(digestAlg ?? 'SHA1')).map(({ id }) => userOf(id));
    for (const { id } of acl.filter((entry) => isAmbiguous(entry, digestAlg))) {
      const subject = `the digest id of ${printable(userOf(id))}`;
      // If it is a password and is kept, that user cannot log in.
      if (!admitted.includes(userOf(id)))
        throw new InvocationError(
          `${subject} could hold a password, or a hash other than SHA-1; name the servers' digestAlg in --digest-alg or QUOLL_DIGEST_ALG, which is SHA1 unless they set another`,
        );
      const outcome =
        digestAlg === undefined
          ? 'is kept, because it looks like a hash other than SHA-1; if it is a password, pass --digest-alg SHA1'
          : `is hashed as a password, although it looks like a hash other than ${digestAlg}; if it is a hash, pass its algorithm in --digest-alg`;
      printWarning(terminal, `${subject} ${outcome}`);
    }
    return result;
  } catch (error) {
    throw hasCode(error, 'invalidACL') ? new InvocationError(printable(error.message)) : error;
  }
}

export interface AclArguments extends DigestArguments {
  readonly set?: AclList;
  readonly add?: AclList;
  readonly remove?: AclList;
  readonly recursive?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export function aclText(acl: AclList): string {
  return printable(acl.map(entryText).join(','));
}

export async function showOrChangeAcl(run: ZnodeRun, args: AclArguments): Promise<void> {
  const { path, json, output, terminal } = run;
  const { recursive = false, dryRun = false } = args;
  const tree = await run.sessions.tree();
  const mode = (['set', 'add', 'remove'] as const).find((one) => args[one] !== undefined);
  if (mode === undefined) {
    for (const found of await withSteps((steps) => listAcls(tree, path, { ...steps, recursive }))) {
      if (json) output.json({ path: found.path, acl: found.acl.map(entryText) });
      else output.line(`${aclText(found.acl)}${recursive ? ` ${found.path}` : ''}`);
    }
    return;
  }
  const given = args[mode] ?? [];
  const hashed = usableAcl(given, args, mode === 'remove' ? null : terminal);
  // An entry that holds a password from the start can then be removed too.
  const acl = mode === 'remove' ? [...hashed, ...given] : hashed;
  const onLockOut = async (paths: readonly string[]): Promise<void> => {
    const warning = `no one would keep the admin permission on ${somePaths(paths)}; only the super user could change the ACL again`;
    printWarning(terminal, printable(warning));
    if (run.stdin.isTTY && !args.yes && !dryRun) await confirm('Continue?', terminal, run.stdin);
  };
  const { changed, unchanged, madePublic } = await withSteps(
    (steps) => changeAcls(tree, path, { mode, acl }, { ...steps, recursive, dryRun, onLockOut }),
    recursive && !dryRun ? run.typed.text() : '',
  );
  if (json) {
    const changes = changed.map((change) => ({
      path: change.path,
      before: change.before.map(entryText),
      after: change.after.map(entryText),
    }));
    return output.json({ dryRun, changed: changes, unchanged, ...(dryRun && { madePublic }) });
  }
  for (const { path, before, after } of dryRun ? changed : []) {
    output.line(`${path}: ${aclText(before)} -> ${aclText(after)}`);
  }
  const verb = dryRun ? 'would change' : 'changed';
  output.line(`${verb} ${count(changed.length, 'ACL')}, ${unchanged} unchanged`);
  if (dryRun && madePublic.length > 0)
    output.line(`${count(madePublic.length, 'znode')} would become readable by everyone`);
}
