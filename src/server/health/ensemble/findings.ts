import { REASONS } from '../reasons.ts';
import { type Reason, reasonText } from '../service-state.ts';

export interface HealthFinding {
  /** A key of `FINDINGS`, or the finding of a reason that a server reports. */
  readonly code: string;
  /** The code of that reason. */
  readonly reason?: string;
  readonly severity: 'error' | 'warning' | 'note';
  readonly message: string;
  readonly advice: string;
}

/**
 * The severity and advice of each finding that `quoll status` makes itself.
 * A note does not affect the exit code.
 */
export const FINDINGS = {
  'no-service': [
    'error',
    'Check --server and the TLS options, or pass --config ZOO.CFG on a server, and start the stopped servers.',
  ],
  'no-quorum': ['error', 'Start or reconnect the missing voters.'],
  'no-writes': [
    'error',
    'Free disk space, or repair the disks, as the findings below say. Writes resume without a restart.',
  ],
  'several-leaders': [
    'warning',
    'If this lasts, check that the servers have the same server lines and that --server names one ensemble.',
  ],
  'mixed-products': [
    'warning',
    'Do not switch one server at a time. To finish a take-over, stop ZooKeeper and start Quoll on all other machines at once. To undo it, stop Quoll, run "quoll cancel-take-over" where it ran, and start ZooKeeper there. If Quoll has already served, that command refuses: stop ZooKeeper instead, or finish the way back.',
  ],
  'membership-unknown': [
    'warning',
    'Add conf (ZooKeeper) or hlth (Quoll) to 4lw.commands.whitelist, or pass credentials.',
  ],
  unreachable: ['warning', 'Start it, or check its log, its volume and the network.'],
  'not-checked': [
    'warning',
    'It may be healthy. Run "quoll status" where the client ports of all servers, or the leader\'s, can be reached.',
  ],
  'not-connected': [
    'warning',
    'Check the network between the quorum ports, and that it has the same server lines, cluster key and quorum TLS settings as the others. Its log says whether they reject it.',
  ],
  'connection-limit': [
    'warning',
    'Search its log for "too many connections". Run this command from another host, or restart the client that leaks connections, or raise maxClientCnxns, maxCnxns or the limit of open files (ulimit -n). A proxy in front of a stopped server looks the same.',
  ],
  'certificate-expired': ['warning', REASONS['certificate-expired'].advice as string],
  'tls-mismatch': [
    'warning',
    'On a server, pass --config ZOO.CFG or set QUOLL_CONFIG. Elsewhere, pass --tls-ca and --tls-cert for a TLS port, and no TLS option for a plaintext one. Its log has the reason.',
  ],
  'other-ensemble': [
    'warning',
    'Check --server, DNS and the server lines, and that this server has its own volume. Do not empty it before you know whose data it has.',
  ],
  'other-member': [
    'warning',
    'Check its volume and its myid file, and that DNS and the server lines are right. Do not empty a volume before you know whose data it has.',
  ],
  lagging: ['warning', 'If this lasts, check its disk latency, CPU and network.'],
  'votes-not-exchanged': [
    'warning',
    "Give these servers the same server lines, and check that they can connect to each other's quorum ports.",
  ],
  'observer-not-connected': [
    'note',
    "Check that they can connect to each other's quorum ports, and have the same server lines.",
  ],
  'one-way-connection': [
    'note',
    "If this lasts, open that port in the firewall, and check its address in the callers' server lines.",
  ],
  'archive-settings-differ': [
    'note',
    'Give all voters the same value. The voter with the lowest id decides whether they restore.',
  ],
  'tls-port-closed': [
    'note',
    'Set ssl.keyStore.location and ssl.trustStore.location, or remove the TLS port from its configuration.',
  ],
  'short-history': [
    'note',
    'Enlarge the volume if necessary, set quoll.undoBytes, and restart the server. To accept a shorter history, set a size that fits, or 0.',
  ],
  'not-inspected': [
    'note',
    'To check its disk, add an address that is reachable from here to --server.',
  ],
  'limited-checks': [
    'note',
    'Run "quoll status --data-dir DIR" on a server, or pass the super user\'s credentials. Or add hlth and mbrs to 4lw.commands.whitelist.',
  ],
  'mixed-versions': ['note', 'Finish the rolling upgrade.'],
} as const;

export function finding(code: keyof typeof FINDINGS, message: string): HealthFinding {
  const [severity, advice] = FINDINGS[code];
  return { code, severity, message, advice };
}

/** A later version may report a reason that this one does not know. */
export function isReplicated({ code }: Reason): boolean {
  return Object.hasOwn(REASONS, code) && REASONS[code].isReplicated === true;
}

export function reasonFinding(name: string | null, reason: Reason): HealthFinding {
  const { finding: code, advice } = reason;
  const subject = code === 'not-serving' ? `${name} is not serving` : name;
  return {
    code,
    reason: reason.code,
    severity: severityOf(reason),
    message: subject === null ? reasonText(reason) : `${subject}: ${reasonText(reason)}`,
    advice,
  };
}

function severityOf({ code, severity }: Reason): HealthFinding['severity'] {
  // An ensemble can run near a limit for months, and restart scripts wait for exit code 0.
  if (code.endsWith('-nearly-full')) return 'note';
  // The code of a later version has no row.
  return REASONS[code]?.findingSeverity ?? severity;
}
