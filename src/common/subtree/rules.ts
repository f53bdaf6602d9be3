/**
 * A copy keeps data, ACL, version, sequence counter and kind. The table has all that differs
 * between the commands, apart from their source and what they do afterwards.
 */

import type { StepOptions } from './phase-runner.ts';

/** It is also the label of the command's guards. */
export type CopyCommand = 'cp' | 'load' | 'mv' | 'undo' | 'cp --follow';

interface CommandRules {
  /** A znode that it creates gets the times of its source. If not, `exact` and `plain` apply. */
  readonly keepsTimes?: true;
  /** It needs no consent to create a container or TTL znode as a persistent one. */
  readonly acceptsLostKinds?: true;
  /** It deletes the znodes that the source lacks, and advances no counter beyond the source's. */
  readonly makesEqual?: true;
  /** It deletes and creates again a znode that no write can make equal to its source. */
  readonly replaces?: true;
  /** The znodes return to a parent that has counted them before. */
  readonly restores?: true;
}

export const COMMANDS: Readonly<Record<CopyCommand, CommandRules>> = {
  cp: {},
  load: {},
  mv: { keepsTimes: true },
  undo: { keepsTimes: true, acceptsLostKinds: true, makesEqual: true, restores: true },
  'cp --follow': { keepsTimes: true, acceptsLostKinds: true, makesEqual: true, replaces: true },
};

export interface CopyChoices extends StepOptions {
  /** The default is `cp`. */
  readonly command?: CopyCommand | undefined;
  /**
   * What to do if the destination exists.
   * - `refuse`, the default: fail with `nodeExists`
   * - `merge`: add the missing znodes, but fail with `conflict` if an existing one differs
   * - `skip`: add the missing znodes, and keep those that differ
   * - `overwrite`: add the missing znodes, and replace the data and ACL of those that differ
   */
  readonly existing?: 'refuse' | 'merge' | 'skip' | 'overwrite' | undefined;
  /** The default is `skip`. `persist` copies ephemeral znodes as persistent ones. */
  readonly ephemerals?: 'skip' | 'persist' | undefined;
  /** False gives new znodes the open ACL, and leaves existing ACLs as they are. */
  readonly acl?: boolean | undefined;
  /** Keeps only data and ACLs. A counter then continues after the names of its children. */
  readonly plain?: boolean | undefined;
  /** New znodes also keep their times. */
  readonly exact?: boolean | undefined;
  /** Accepts the losses that are otherwise refused. */
  readonly force?: boolean | undefined;
  /** Deletes nothing, although the command would. */
  readonly keepsNew?: boolean | undefined;
  /** How a message names a choice. The default is the option of a command. */
  readonly choiceText?: ((name: 'plain' | 'force') => string) | undefined;
}

export function rulesOfCommand({ command = 'cp' }: CopyChoices): CommandRules {
  return COMMANDS[command];
}
