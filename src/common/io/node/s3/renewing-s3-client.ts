import { stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { S3Client } from '@aws-sdk/client-s3';
import { credentialsOf } from './credentials.ts';
import { describeS3Error } from './s3-errors.ts';

/** A failed lookup can take seconds, for which requests wait. */
const RETRY_MS = 30_000;

interface CredentialSource {
  readonly isProfile: boolean;
  /** How many of the SDK's files existed. */
  readonly fileCount: number;
}

/**
 * An SDK client refreshes only credentials that state their expiry, which those in a file do not.
 * This replaces the client when the SDK's files have changed or the store has rejected its key.
 */
export class RenewingS3Client {
  private readonly create: (previous: S3Client | null) => S3Client;
  private readonly onFailure: (reason: string) => void;
  private client: S3Client;
  /** Where the client's credentials came from; null until it has any. */
  private source: CredentialSource | null = null;
  /** The state of the files at the last lookup of the credentials; null to repeat the lookup. */
  private fileVersions: string | null = null;
  /** Of the last lookup, if that has failed. */
  private failure: { readonly reason: string; readonly retryAtMs: number } | null = null;
  private renewing: Promise<S3Client> | null = null;

  /**
   * `create` must share the connections of the previous client, whose requests may be running.
   * `onFailure` learns why the previous credentials stay in use.
   */
  constructor(
    create: (previous: S3Client | null) => S3Client,
    onFailure: (reason: string) => void,
  ) {
    this.create = create;
    this.onFailure = onFailure;
    this.client = create(null);
  }

  /** The client for the next request. Rejects if there have never been any credentials. */
  current(): Promise<S3Client> {
    this.renewing ??= this.renew().finally(() => {
      this.renewing = null;
    });
    return this.renewing;
  }

  /** The store has rejected the key or token, so the next request looks them up again. */
  noteRejection(): void {
    this.fileVersions = null;
  }

  destroy(): void {
    this.client.destroy();
  }

  private async renew(): Promise<S3Client> {
    const versions = await Promise.all(sharedFiles().map(versionOf));
    const isRetryDue = this.failure !== null && performance.now() >= this.failure.retryAtMs;
    if (this.source !== null && versions.join() === this.fileVersions && !isRetryDue)
      return this.client;
    const isRejected = this.fileVersions === null;
    this.fileVersions = versions.join();
    try {
      await this.replaceClient(versions.filter((one) => one !== '').length, isRejected);
      this.failure = null;
    } catch (error) {
      if (this.source === null) throw error;
      const reason = describeS3Error(error, []);
      if (reason !== this.failure?.reason) this.onFailure(reason);
      this.failure = { reason, retryAtMs: performance.now() + RETRY_MS };
    }
    return this.client;
  }

  /**
   * The SDK passes over a half-written file to the next source, such as the instance's role, which
   * is another identity. That is accepted only once the file is gone and the store rejects its key.
   */
  private async replaceClient(fileCount: number, isRejected: boolean): Promise<void> {
    const candidate = this.create(this.client);
    const isProfile = isFromProfile(await credentialsOf(candidate));
    if (this.source?.isProfile && !isProfile && !(isRejected && fileCount < this.source.fileCount))
      throw new Error('the profile in the AWS credentials or config file is missing or incomplete');
    this.client = candidate;
    this.source = { isProfile, fileCount };
  }
}

/** The SDK lists in `$source` the providers that have contributed to the credentials. */
function isFromProfile(credentials: object): boolean {
  const { $source = {} } = credentials as { readonly $source?: object };
  return Object.keys($source).some((name) => name.startsWith('CREDENTIALS_PROFILE'));
}

function sharedFiles(): string[] {
  const { AWS_SHARED_CREDENTIALS_FILE, AWS_CONFIG_FILE } = process.env;
  return [AWS_SHARED_CREDENTIALS_FILE || '~/.aws/credentials', AWS_CONFIG_FILE || '~/.aws/config'];
}

/** `stat` follows the symbolic link that Kubernetes swaps. Empty if there is no such file. */
async function versionOf(path: string): Promise<string> {
  try {
    const expanded = path.startsWith('~/')
      ? join(process.env.HOME || homedir(), path.slice(2))
      : path;
    const { ino, size, ctimeMs } = await stat(expanded);
    return `${ino} ${size} ${ctimeMs}`;
  } catch {
    return '';
  }
}
