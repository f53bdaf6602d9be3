import { utf8Encode } from '../../../common/base/utf8.ts';
import {
  type EnsembleText,
  type NamedServer,
  printEnsemble,
} from '../../../common/protocol/ensemble-text.ts';
import {
  clientPartOf,
  isWildcardHost,
  printServerLine,
  type ServerLine,
} from '../../../common/protocol/server-line.ts';

/** A server, group or weight line with its continuation lines. */
const MEMBERSHIP_LINE =
  /(?<=^(?:\xef\xbb\xbf)?)[ \t\f]*(server|group|weight)\.\d(\\\r\n|\\.|[^\\\r\n])*\r?\n?/gms;

/**
 * The local server lines after the members changed from `before` to `after`. Addresses that the
 * change did not touch stay as they are: they may be wildcards, or newer than the log. So do those
 * of server `mapped`, whose line in the log is published by a port mapping.
 */
export function applyChange(
  local: readonly NamedServer[],
  before: readonly NamedServer[],
  after: readonly NamedServer[],
  mapped?: number,
): NamedServer[] {
  return after.map((member) => {
    const [line, old] = [local, before].map((list) => list.find(({ id }) => id === member.id));
    if (line === undefined) return member;
    const isUntouched = old === undefined ? samePorts(line, member) : sameAddresses(old, member);
    if (isUntouched) return { ...member, addresses: line.addresses, ...clientPartOf(line) };
    if (member.id === mapped) {
      const wasBound = old !== undefined && sameAddresses(old, { ...old, ...clientPartOf(line) });
      return {
        ...member,
        addresses: line.addresses,
        ...clientPartOf(wasBound ? member : line),
      };
    }
    const wildcard = line.addresses.find(({ host }) => isWildcardHost(host));
    if (wildcard === undefined || member.addresses.length > 1) return member;
    return {
      ...member,
      addresses: member.addresses.map((one) => ({ ...one, host: wildcard.host })),
    };
  });
}

export function sameAddresses(a: ServerLine, b: ServerLine): boolean {
  return printServerLine(a) === printServerLine({ ...b, role: a.role });
}

function samePorts(a: ServerLine, b: ServerLine): boolean {
  const ports = ({ addresses }: ServerLine): string =>
    addresses.flatMap((one) => [one.quorumPort, one.electionPort]).join();
  return (
    ports(a) === ports(b) &&
    (a.client === null || a.client.port === b.client?.port) &&
    a.secureClient?.port === b.secureClient?.port
  );
}

/** Replaces the server, group and weight lines of a properties file; other bytes are kept. */
export function withServerLines(file: Uint8Array, ensemble: EnsembleText): Uint8Array {
  const text = latin1(file);
  const newline = text.includes('\r\n') ? '\r\n' : '\n';
  const lines = printEnsemble(ensemble, 0)
    .replace(/version=0$/, '')
    .replaceAll('\\', '\\\\');
  const block = latin1(utf8Encode(lines.replaceAll('\n', newline)));
  let count = 0;
  const edited = text.replace(MEMBERSHIP_LINE, () => (count++ === 0 ? block : ''));
  if (count === 0) throw new Error('the file has no server lines in UTF-8');
  return Uint8Array.from(edited, (character) => character.charCodeAt(0));
}

function latin1(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
}
