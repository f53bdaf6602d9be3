/** Whether the server on this machine is the one that a file describes. */
import { lookup } from 'node:dns';
import { networkInterfaces } from 'node:os';
import { promisify } from 'node:util';
import { parseBoundedJson } from '../../base/json-size.ts';
import { printable } from '../../base/printable.ts';
import type { Settings } from '../../config/settings.ts';
import type { Peer } from '../../io/network.ts';
import { readFile } from '../../io/node/machine.ts';
import { isLoopbackHost } from '../../protocol/server-line.ts';
import {
  fingerprintIn,
  type LocalAccess,
  localAccessPath,
  parseLocalAccess,
} from '../../runtime/local-access.ts';
import { fingerprintOf } from '../configuration/fingerprint.ts';
import { askWord } from '../connection/ask-word.ts';
import { loadDialer } from '../connection/load.ts';
import type { TlsArguments } from '../connection/options.ts';
import { InvocationError } from '../exit-code.ts';

/** A hung server delays the command by this much. */
const ANSWER_TIMEOUT_MS = 2_000;

/** Null if no server has run there, or it belongs to another user. */
export function localAccessOf(dataDir: string): LocalAccess | null {
  try {
    return parseLocalAccess(readFile(localAccessPath(dataDir)));
  } catch {
    return null;
  }
}

/** Of the server that last started in the directory. Empty if unknown. */
export function storedFingerprint(dataDir: string): string[] {
  return fingerprintIn(localAccessOf(dataDir)?.token ?? '');
}

/** Null if the server does not answer `hlth`. */
export async function askFingerprint(server: Peer, args: TlsArguments): Promise<string[] | null> {
  try {
    const network = await loadDialer(args);
    const text = await askWord(network, server, 'hlth', ANSWER_TIMEOUT_MS);
    const { fingerprint } = Object(parseBoundedJson(text));
    return Array.isArray(fingerprint) ? fingerprint : [];
  } catch {
    return null;
  }
}

/** Versions up to 0.6.0 have no fingerprint, which proves nothing. */
export function isOtherServer(found: readonly string[], file: string, settings: Settings): boolean {
  return found.length > 0 && !fingerprintOf(file, settings).some((one) => found.includes(one));
}

export function otherServerError(where: string, file: string, advice: string): InvocationError {
  return new InvocationError(
    printable(
      `the server ${where} started from another file than ${file}, and shares no quorum address with it; pass that server's own file, or ${advice}`,
    ),
  );
}

/** Whether the name leads only to this machine, and to `bound` if the server listens only there. */
export async function isLocalHost(host: string, bound = 'localhost'): Promise<boolean> {
  if (host === 'localhost' || host === bound) return true;
  const found = await promisify(lookup)(host, { all: true }).catch(() => []);
  const addresses = found.map(({ address }) => address);
  const isBound = bound === 'localhost' ? addresses.length > 0 : addresses.includes(bound);
  return isBound && addresses.every((one) => isLoopbackHost(one) || hasInterface(one));
}

function hasInterface(address: string): boolean {
  return Object.values(networkInterfaces()).some((list) =>
    list?.some((one) => one.address === address),
  );
}
