import { isUtf8 } from 'node:buffer';
import { printable } from '../../base/printable.ts';
import { type LogRecord, ROLLED_BACK } from '../../datadir/log/record.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import type { Identity } from '../../protocol/acl.ts';
import { Err } from '../../protocol/constants.ts';

const ERROR_NAMES = new Map<number, string>(
  Object.entries({ ...Err, rolledBack: ROLLED_BACK }).map(([name, code]) => [code, name]),
);

export interface RecordFormat {
  readonly json?: boolean;
  readonly data?: boolean;
}

/** One line of `quoll log`. */
export function formatRecord(record: LogRecord, format: RecordFormat): string {
  const { session, operation, path, cause, error = 0, identities = [], data } = record;
  const columns = {
    time: new Date(record.timeMs).toJSON(),
    zxid: zxidText(record.zxid),
    session,
    operation,
    path,
  };
  const details = {
    error: error === 0 ? undefined : (ERROR_NAMES.get(error) ?? String(error)),
    failedOperation: record.failedOperation || undefined,
    cause,
    bytes: data?.length,
    identities: identities.length === 0 ? undefined : identities.map(identityText),
    ...(format.data && data !== undefined ? dataField(data) : {}),
  };
  if (format.json) return `${printable(JSON.stringify({ ...columns, ...details }))}\n`;
  const words = Object.values(columns).flatMap((value) =>
    value === undefined ? [] : quoted(value),
  );
  for (const [name, value] of Object.entries(details)) {
    if (value !== undefined) words.push(`${name}=${quoted(value)}`);
  }
  return `${printable(words.join(' '))}\n`;
}

/** A digest id ends with the hash of a password. */
function identityText({ scheme, id }: Identity): string {
  return `${scheme}:${scheme === 'digest' ? id.split(':')[0] : id}`;
}

function dataField(data: Uint8Array): Record<string, string> {
  const bytes = Buffer.from(data);
  return isUtf8(bytes) ? { data: bytes.toString() } : { dataBase64: bytes.toString('base64') };
}

/** Keeps text that a client chose from passing for another field or list item. */
function quoted(value: unknown): string {
  if (Array.isArray(value)) return value.map(quoted).join(',');
  const text = String(value);
  return /^[^\s",\\]+$/.test(text) ? text : JSON.stringify(text);
}
