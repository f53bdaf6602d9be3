import { existsSync, readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { errorOf } from '../../common/base/error-of.ts';
import { parseKeyLines } from '../../common/base/key-lines.ts';
import { printable } from '../../common/base/printable.ts';
import { decodeConfiguration } from '../../common/base/text-file.ts';
import { NodeCiphers } from '../../common/io/node/crypto/ciphers.ts';
import { S3Store } from '../../common/io/node/s3/s3-store.ts';
import { ObjectStoreError } from '../../common/io/object-store.ts';
import { Archive } from '../../server/archive/archive.ts';
import { DirectoryStore } from '../../server/archive/directory-store.ts';
import {
  findHidden,
  hiddenText,
  NO_VERSIONS,
  overwrittenText,
  reveal,
} from '../../server/archive/hidden.ts';
import { NEXT_ROOT, ROOT } from '../../server/archive/names.ts';
import { type ArchiveKeys, ArchiveObjects, NO_ENCRYPTION } from '../../server/archive/objects.ts';
import { RetryingStore } from '../../server/archive/retrying-store.ts';
import {
  type ArchiveLocation,
  isUrl,
  parseLocation,
} from '../../server/config/archive-location.ts';
import type { OnProgress } from '../../server/datadir/progress.ts';
import { WrongSourceError } from '../../server/datadir/unusable.ts';
import { StorageError } from '../../server/storage/errors.ts';
import { offlineIo } from '../data-files/offline.ts';
import { CommandError, InvocationError } from '../exit-code.ts';
import { printWarning, type Terminal } from '../terminal.ts';

export interface ArchiveArguments {
  readonly history?: string;
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  readonly pathStyle?: boolean | undefined;
  readonly keyFile?: string | undefined;
  readonly hidden?: boolean;
}

export interface NamedArchive extends ArchiveArguments {
  readonly url: string;
}

const FLAGS = {
  history: '--history',
  endpoint: '--endpoint',
  region: '--region',
  pathStyle: '--no-path-style',
  keyFile: '--key-file',
  hidden: '--hidden',
} as const;

export function addStoreOptions(command: Command): Command {
  return command
    .option('--endpoint <url>', 'the S3-compatible store of the archive')
    .option('--region <region>', "the region of the archive's bucket")
    .option('--no-path-style', 'with --endpoint, put the bucket in the host name')
    .option('--key-file <file>', 'the keys of an encrypted archive')
    .option('--hidden', 'include the deleted objects that a versioned bucket has kept');
}

export function addArchiveOptions(command: Command): Command {
  return addStoreOptions(command).option('--history <id>', 'which history of the archive');
}

/** Whether a command's source is an archive. If it is not, the archive's options are refused. */
export function isArchiveSource(
  source: string,
  options: ArchiveArguments & { readonly dataLogDir?: string },
): boolean {
  const has = (name: string): boolean => existsSync(`${source}/${name}`);
  if (isUrl(source) || ((has(ROOT) || has(NEXT_ROOT)) && !has('quoll'))) {
    if (options.dataLogDir === undefined) return true;
    throw new InvocationError('--data-log-dir needs a dataDir as the source');
  }
  const given = { ...options, pathStyle: pathStyleOf(options) };
  for (const [name, flag] of Object.entries(FLAGS)) {
    if (given[name as keyof typeof FLAGS] !== undefined)
      throw new InvocationError(`${flag} needs an archive as the source`);
  }
  return false;
}

export interface Reporting {
  readonly onProgress: OnProgress;
  readonly terminal: Terminal;
}

/** Lists the archive, and closes its connections when `use` has ended. */
export async function withArchive<T>(
  url: string,
  options: ArchiveArguments,
  { onProgress, terminal }: Reporting,
  use: (archive: Archive) => Promise<T>,
): Promise<T> {
  const io = { ...offlineIo(), ciphers: new NodeCiphers() };
  const location = locationOf(url, options);
  const keys = keysOf(options.keyFile);
  const warn = (text: string): void => {
    onProgress({ step: '', done: 0, total: 0 });
    printWarning(terminal, printable(text));
  };
  const onRenewalFailure = (reason: string): void =>
    warn(`cannot renew the AWS credentials: ${reason}`);
  const direct =
    location.kind === 's3'
      ? new S3Store(location, { onRenewalFailure })
      : new DirectoryStore(io.disk, location.path);
  const store = new RetryingStore(direct, io.clock, ({ message }) =>
    warn(`${message}; trying again`),
  );
  const onListed = (names: number): void =>
    onProgress({ step: `listing ${store.name}: ${names} names`, done: 0, total: 0 });
  try {
    onListed(0);
    const visible = await Archive.read(
      new ArchiveObjects(store, keys, { ...io, onListed }),
      Date.now(),
    );
    if (options.hidden) return await use(await withHidden(visible));
    // A warning is not worth two minutes of retries.
    await warnOfHidden(visible.over(direct), warn);
    return await use(visible).finally(() => {
      const overwritten = overwrittenText(visible);
      if (overwritten !== null) warn(`${overwritten}. Add --hidden to read those versions.`);
    });
  } catch (error) {
    throw error instanceof ObjectStoreError
      ? new CommandError(error.message, { cause: error })
      : error;
  } finally {
    store.close();
  }
}

async function withHidden(visible: Archive): Promise<Archive> {
  const revealed = await reveal(visible, Date.now());
  if (revealed !== null) return revealed;
  throw new WrongSourceError(visible.name, NO_VERSIONS, 'Omit --hidden');
}

/** The visible objects can be used whatever the store answers about the others. */
async function warnOfHidden(visible: Archive, warn: (text: string) => void): Promise<void> {
  const hidden = await findHidden(visible, Date.now()).catch((error: unknown) => {
    if (!(error instanceof ObjectStoreError || error instanceof StorageError)) throw error;
    return { kind: 'failed', reason: error.message } as const;
  });
  if (hidden.kind === 'found')
    warn(`${hiddenText(hidden.histories)}. Add --hidden to read those objects too.`);
  else if (hidden.kind !== 'none')
    warn(`cannot check whether delete markers hide objects: ${hidden.reason}`);
}

/** Commander gives a negatable option the value true if it is absent. */
function pathStyleOf({ pathStyle }: ArchiveArguments): false | undefined {
  return pathStyle === false ? false : undefined;
}

function locationOf(url: string, options: ArchiveArguments): ArchiveLocation {
  if (url === '') throw new InvocationError('specify s3://bucket/prefix or a directory');
  const location = parseLocation({ ...options, url, pathStyle: pathStyleOf(options) });
  if (!('message' in location)) return location;
  const { setting, message } = location;
  const flags: Partial<Record<typeof setting, string>> = FLAGS;
  throw new InvocationError(`${flags[setting] ?? 'the URL'} ${message}`);
}

function keysOf(file: string | undefined): ArchiveKeys {
  if (file === undefined) return NO_ENCRYPTION;
  let keys: ReturnType<typeof parseKeyLines>;
  try {
    keys = parseKeyLines(decodeConfiguration(readFileSync(file)));
  } catch (error) {
    keys = errorOf(error).message;
  }
  if (typeof keys === 'string') throw new InvocationError(`--key-file ${file}: ${keys}`);
  return { keys };
}
