import { BITNAMI_VARIABLES, translateBitnami, translateBitnamiKeys } from './bitnami.ts';
import { translateConfluent } from './confluent.ts';
import type { Container } from './container.ts';
import { Draft } from './draft.ts';
import { OFFICIAL_VARIABLES } from './new-config.ts';
import { Variables } from './variables.ts';

const ARCHIVE_KEYS = {
  QUOLL_ARCHIVE_URL: 'quoll.archive.url',
  QUOLL_ARCHIVE_ENDPOINT: 'quoll.archive.endpoint',
  QUOLL_ARCHIVE_REGION: 'quoll.archive.region',
  QUOLL_ARCHIVE_PATH_STYLE: 'quoll.archive.pathStyle',
  QUOLL_ARCHIVE_RETENTION: 'quoll.archive.retention',
  QUOLL_ARCHIVE_INTERVAL_MS: 'quoll.archive.intervalMs',
  QUOLL_ARCHIVE_KEY_FILE: 'quoll.archive.keyFile',
  QUOLL_ARCHIVE_RESTORE_AT_BOOTSTRAP: 'quoll.archive.restoreAtBootstrap',
  QUOLL_ARCHIVE_SERVER_SIDE_ENCRYPTION: 'quoll.archive.serverSideEncryption',
  QUOLL_ARCHIVE_KMS_KEY_ID: 'quoll.archive.kmsKeyId',
};

/** Reads the variables of all three images. Of two settings for one key, the later one wins. */
export function translate(container: Container): Draft {
  const variables = new Variables(container.variables);
  variables.markKnown(...OFFICIAL_VARIABLES, ...Object.keys(ARCHIVE_KEYS));
  const withFiles = [...BITNAMI_VARIABLES, ...OFFICIAL_VARIABLES, 'JVMFLAGS'];
  const warnings = variables.readFromFiles(withFiles, container);
  const draft = new Draft(container, variables);
  draft.warnings.push(...warnings);
  translateBitnami(draft);
  translateBitnamiKeys(draft);
  translateConfluent(draft);
  for (const [name, key] of Object.entries(ARCHIVE_KEYS)) draft.copy(name, key);
  return draft;
}
