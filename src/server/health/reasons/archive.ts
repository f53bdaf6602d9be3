import { NOTE, type Row, WARNING } from './row.ts';

/** Continuous backup. */
export const ARCHIVE = {
  'archive-behind': {
    ...WARNING,
    isLogged: true,
    isSymptom: true,
    message: 'the continuous backup is behind',
    advice:
      'Search its log for "archive request failed". Until it catches up, recent writes may have no backup.',
  } satisfies Row as Row,
  'archive-failing': {
    ...WARNING,
    message: 'requests to the archive fail',
    advice: 'Search its log for "archive request failed". Recent writes may have no backup.',
  } satisfies Row as Row,
  'archive-missing': {
    ...WARNING,
    message: 'the archive is missing or is another one, so this server uploads nothing',
    advice:
      'Mount its volume, or check the bucket and the endpoint. If the archive is lost, run "quoll archive begin".',
  } satisfies Row as Row,
  'archive-restore-blocked': {
    ...WARNING,
    message: 'an automatic restore from the archive is blocked',
    advice:
      'Add the missing key or permission, or compare the hosts and last uploads of the histories with "quoll archive list URL", and delete only the outdated ones with "quoll archive remove URL --history ID".',
  } satisfies Row as Row,
  'archive-several-histories': {
    ...NOTE,
    isLogged: true,
    message: 'several histories in the archive have not been replaced',
    advice:
      'A restore needs --history. Compare the hosts and last uploads with "quoll archive list URL", and delete only the outdated histories with "quoll archive remove URL --history ID".',
  } satisfies Row as Row,
  'archive-key-missing': {
    ...WARNING,
    isLogged: true,
    message: 'a restore from the archive needs a key that the key file lacks',
    advice: 'Add the previous key as the last line of quoll.archive.keyFile on every server.',
  } satisfies Row as Row,
  // If the key is lost, this lasts for the retention period, and must not stop restart scripts.
  'archive-old-key-missing': {
    ...NOTE,
    isLogged: true,
    message: 'earlier states in the archive need a key that the key file lacks',
    advice: 'Add the previous key as the last line of quoll.archive.keyFile on every server.',
  } satisfies Row as Row,
  'archive-retention-overdue': {
    ...WARNING,
    isLogged: true,
    message: 'the archive keeps objects beyond quoll.archive.retention',
    advice:
      'Another server marks an old position as still in use. Run "quoll archive list" to see the hosts that upload, and give a copy of the ensemble its own prefix.',
  } satisfies Row as Row,
  // These can last for weeks while every write is archived, so they must not stop rolling restarts.
  'archive-objects-undeletable': {
    ...NOTE,
    isLogged: true,
    message: 'the store forbids deleting archive objects whose retention has ended',
    advice:
      'Allow s3:DeleteObject. If the bucket locks its objects, set quoll.archive.retention to the period of the lock.',
  } satisfies Row as Row,
  'archive-maintenance-suspended': {
    ...NOTE,
    isLogged: true,
    message: 'the archive is too large to maintain, so its objects no longer expire',
    advice:
      'Set quoll.archive.url to a new prefix, and keep the old archive for the retention period.',
  } satisfies Row as Row,
  'archive-date-in-doubt': {
    ...NOTE,
    isLogged: true,
    message: 'a date in the archive or on this server is in doubt, so objects may expire later',
    advice: 'Check the clocks of the servers and of the store.',
  } satisfies Row as Row,
};
