import { type ArchiveConfig, parseLocation } from './archive-location.ts';
import { type Derivation, noteDerived, report } from './derivation.ts';
import { deriveKeyFile } from './derive-gossip.ts';
import { archive } from './keys/archive.ts';

const URL_KEY = 'quoll.archive.url';
const RETENTION_KEY = 'quoll.archive.retention';
const PATH_STYLE_KEY = 'quoll.archive.pathStyle';
export const ARCHIVE_KEY_FILE = 'quoll.archive.keyFile';
const UNIT_MS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Null if nothing is archived. */
export function deriveArchive(d: Derivation): ArchiveConfig | null {
  const { settings } = d;
  const url = settings.text(URL_KEY);
  if (url === undefined) {
    for (const { name } of archive.keys) {
      if (name !== URL_KEY && settings.get(name) !== undefined)
        report(d, 'warning', name, `has no effect without ${URL_KEY}; nothing is archived`);
    }
    return null;
  }
  const hasPathStyle = settings.has(PATH_STYLE_KEY);
  const location = parseLocation({
    url,
    endpoint: settings.text('quoll.archive.endpoint'),
    region: settings.text('quoll.archive.region'),
    pathStyle: hasPathStyle ? settings.boolean(PATH_STYLE_KEY) : undefined,
    serverSideEncryption: settings.text('quoll.archive.serverSideEncryption'),
    kmsKeyId: settings.text('quoll.archive.kmsKeyId'),
  });
  const retentionMs = retentionOf(d);
  const keyFile = deriveKeyFile(d, ARCHIVE_KEY_FILE);
  if ('message' in location) {
    report(d, 'error', `quoll.archive.${location.setting}`, location.message);
    // Either may contain a password.
    for (const key of [URL_KEY, 'quoll.archive.endpoint']) noteDerived(d, key, '(not shown)');
    return null;
  }
  if (location.kind === 's3') noteDerived(d, PATH_STYLE_KEY, String(location.pathStyle));
  return {
    location,
    retentionMs,
    intervalMs: settings.number('quoll.archive.intervalMs'),
    keyFile,
    restoresAtBootstrap: settings.boolean('quoll.archive.restoreAtBootstrap'),
  };
}

function retentionOf(d: Derivation): number {
  const text = d.settings.text(RETENTION_KEY) ?? '';
  const [, count, unit] = /^([1-9]\d{0,6})([smhd])$/.exec(text) ?? [];
  if (unit !== undefined) return Number(count) * UNIT_MS[unit as keyof typeof UNIT_MS];
  const message = 'must be a positive whole number with s, m, h or d, such as 7d';
  report(d, 'error', RETENTION_KEY, message);
  return 0;
}
