// What `quoll check`, `quoll restore` and `quoll archive verify` accept and refuse.
export default {
  harmless: 'tools/mutants/sets/verifiers-harmless.txt',
  dropsCalls: true,
  sources: [
    'src/archive/verify.ts',
    'src/archive/archived-log.ts',
    { path: 'src/archive/archived-snapshot.ts', functions: ['download'] },
    { path: 'src/archive/log-object.ts', functions: ['decodeLog'] },
    { path: 'src/archive/log-stream.ts', functions: ['partOfLast'] },
    { path: 'src/archive/names.ts', functions: ['samePoint'] },
    { path: 'src/archive/objects.ts', functions: ['get', 'open', 'secretOf'] },
    {
      path: 'src/datadir/restore.ts',
      functions: ['loadBackup', 'replayUntil', 'loadBase', 'applyUpTo'],
    },
    {
      path: 'src/datadir/stored-log.ts',
      functions: [
        'open',
        'warnOfLostEnd',
        'findBases',
        'load',
        'skipSnapshot',
        'entries',
        'scan',
        'requireSameHistory',
      ],
    },
    'src/storage/checking/check.ts',
    'src/storage/checking/check-log.ts',
    { path: 'src/storage/log/record.ts', functions: ['decode'] },
    { path: 'src/storage/log/scan.ts', functions: ['entryAt', 'misfit', 'judge'] },
    { path: 'src/storage/log/segment-file.ts', functions: ['checkSegmentHeader'] },
    {
      path: 'src/storage/snapshots/snapshot-file.ts',
      functions: ['decodeChunkHeader', 'readSnapshotInfo', 'decodeSnapshotHeader', 'checkFooter'],
    },
    {
      path: 'src/storage/snapshots/snapshot-reader.ts',
      functions: ['readSlices', 'verifySnapshot'],
    },
    {
      path: 'src/storage/superblock/superblock.ts',
      functions: ['decodeSuperblock', 'sameIdentity'],
    },
  ],
  tests: [
    'src/archive/verification.test.ts',
    'src/datadir/stored-log.test.ts',
    'src/datadir/verification.test.ts',
    'src/storage/log/record.test.ts',
    'src/storage/log/scan.test.ts',
  ],
};
