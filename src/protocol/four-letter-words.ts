/** Every four-letter word that a whitelist may name. */
export const FOUR_LETTER_WORDS: readonly string[] = [
  'apiv',
  'conf',
  'cons',
  'crst',
  'csnp',
  'dirs',
  'dump',
  'envi',
  'ftfl',
  'gtmk',
  'hash',
  'hlth',
  'isro',
  'lgif',
  'mbrs',
  'mntr',
  'rqld',
  'ruok',
  'srst',
  'srvr',
  'stat',
  'stmk',
  'wchc',
  'wchp',
  'wchs',
  'ydld',
];

/**
 * Words that `*` does not enable. Many sites have `*` for monitoring, and with these, anyone who
 * reaches the client port could move the leadership or start snapshots without end.
 */
export const NAMED_ONLY_WORDS: readonly string[] = ['csnp', 'rqld', 'ydld'];
