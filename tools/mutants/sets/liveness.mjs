// The session grants: leases, grants, reports and timers.

export default {
  harmless: 'src/liveness/harmless-mutants.txt',
  sources: [
    'src/liveness/bucket-queue.ts',
    'src/liveness/expiry.ts',
    'src/liveness/grants.ts',
    'src/liveness/lease.ts',
    'src/liveness/leases.ts',
    'src/liveness/sent-session-reports.ts',
    'src/liveness/stalls.ts',
  ],
  tests: [
    'src/liveness/bucket-queue.test.ts',
    'src/liveness/expiry-ages.test.ts',
    'src/liveness/expiry-timers.test.ts',
    'src/liveness/expiry.test.ts',
    'src/liveness/grants-windows.test.ts',
    'src/liveness/grants.test.ts',
    'src/liveness/leases.test.ts',
    'src/liveness/stalls.test.ts',
  ],
};
