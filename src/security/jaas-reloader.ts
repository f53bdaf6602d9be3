import { errorOf } from '../base/error-of.ts';
import type { Logger } from '../io/logger.ts';
import { JaasError } from './jaas.ts';
import { type JaasPasswords, type JaasSource, parsePasswords } from './jaas-passwords.ts';

export interface JaasReloaderOptions {
  readonly source: JaasSource;
  /** The passwords with which the server has started. */
  readonly initial: JaasPasswords;
  readonly logger: Logger;
  readonly readFile: (path: string) => Promise<string>;
  readonly onChange: (passwords: JaasPasswords) => void;
}

/** Follows the passwords in the JAAS file. An invalid file leaves the previous ones in use. */
export class JaasReloader {
  private readonly options: JaasReloaderOptions;
  private current: string;
  private lastFailure: string | null = null;
  private reloading: Promise<void> = Promise.resolve();

  constructor(options: JaasReloaderOptions) {
    this.options = options;
    this.current = comparable(options.initial);
  }

  get hasFailedReload(): boolean {
    return this.lastFailure !== null;
  }

  reload(): Promise<void> {
    this.reloading = this.reloading
      .then(() => this.loadIfChanged())
      .catch((error: unknown) => this.logFailure(errorOf(error)));
    return this.reloading;
  }

  private async loadIfChanged(): Promise<void> {
    const { source, initial, logger, readFile, onChange } = this.options;
    const passwords = parsePasswords(await readFile(source.path), source);
    rejectEmptyPasswords(passwords.clients, initial.clients);
    rejectEmptyPasswords(passwords.peers?.users, initial.peers?.users);
    this.lastFailure = null;
    if (comparable(passwords) === this.current) return;
    this.current = comparable(passwords);
    onChange(passwords);
    logger.info({ path: source.path }, 'SASL passwords reloaded');
  }

  private logFailure(error: Error): void {
    const { source, logger } = this.options;
    const reason = (error instanceof JaasError ? `line ${error.line}: ` : '') + error.message;
    if (reason === this.lastFailure) return;
    this.lastFailure = reason;
    const fields = { path: source.path, reason };
    logger.error(fields, 'cannot reload the JAAS file; keeping the previous passwords');
  }
}

type Users = ReadonlyMap<string, string> | null | undefined;

/** A template whose secret is missing yields an empty password, with which anyone could log in. */
function rejectEmptyPasswords(users: Users, atStart: Users): void {
  for (const [name, password] of users ?? []) {
    if (password === '' && atStart?.get(name) !== '')
      throw new Error('a user_NAME option has an empty password; set it, or remove the option');
  }
}

function comparable({ clients, peers }: JaasPasswords): string {
  return JSON.stringify([[...(clients ?? [])], peers?.learner, [...(peers?.users ?? [])]]);
}
