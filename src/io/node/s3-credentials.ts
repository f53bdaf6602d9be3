import { stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { S3Client } from '@aws-sdk/client-s3';
import { errorOf } from '../../base/error-of.ts';

/** What stores answer to a key or token that has ended, as opposed to a missing permission. */
const ENDED_CREDENTIALS = [
  'ExpiredToken',
  'InvalidAccessKeyId',
  'InvalidToken',
  'InvalidTokenId',
  'SignatureDoesNotMatch',
  'TokenRefreshRequired',
  'Unauthorized',
];

/**
 * An SDK client refreshes only credentials that state their expiry, which those in a file do not.
 * This replaces the client when the SDK's files have changed or the store has rejected its key.
 */
export class RenewingS3Client {
  private readonly create: (previous: S3Client | null) => S3Client;
  private client: S3Client;
  /** The state of the files at the last lookup of the credentials; null to repeat the lookup. */
  private fileVersions: string | null = null;
  private hasCredentials = false;
  private renewing: Promise<S3Client> | null = null;

  /** `create` must share the connections of the previous client, whose requests may be running. */
  constructor(create: (previous: S3Client | null) => S3Client) {
    this.create = create;
    this.client = create(null);
  }

  /** The client for the next request. Rejects if there have never been any credentials. */
  current(): Promise<S3Client> {
    this.renewing ??= this.renew().finally(() => {
      this.renewing = null;
    });
    return this.renewing;
  }

  noteFailure(error: unknown): void {
    if (ENDED_CREDENTIALS.includes(errorOf(error).name)) this.fileVersions = null;
  }

  destroy(): void {
    this.client.destroy();
  }

  private async renew(): Promise<S3Client> {
    const versions = (await Promise.all(sharedFiles().map(versionOf))).join();
    if (this.hasCredentials && versions === this.fileVersions) return this.client;
    this.fileVersions = versions;
    const candidate = this.create(this.client);
    try {
      await candidate.config.credentials();
      this.client = candidate;
      this.hasCredentials = true;
    } catch (error) {
      // A file that is missing or half written leaves the previous credentials in use.
      if (!this.hasCredentials) throw error;
    }
    return this.client;
  }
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
