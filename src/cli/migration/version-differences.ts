/**
 * What versions of ZooKeeper do by default, and Quoll does not. The preflight warns of these, and
 * docs/migrating/from-zookeeper.md lists them under the same subjects.
 */
import type { Finding } from '../../common/base/finding.ts';
import { printable } from '../../common/base/printable.ts';
import type { ServerConfig } from '../../server/config/server-config.ts';
import type { Settings } from '../../server/config/settings.ts';
import { ADMIN_PORT_CLOSES } from '../../server/runtime/seed/admin-port.ts';
import type { TlsConfig } from '../../server/security/tls/config.ts';
import type { RestrictedZnodes } from './restricted-znodes.ts';

const WHITELIST = '4lw.commands.whitelist';
const PURGE = 'autopurge.purgeInterval';
const NEVER_USED = 'znode.container.maxNeverUsedIntervalMs';

export interface Site {
  /** Such as `3.8.0`; null if ZooKeeper does not answer `srvr`. */
  readonly version: string | null;
  readonly config: ServerConfig;
  readonly settings: Settings;
  /** Null if the data could not be read. */
  readonly restricted: RestrictedZnodes | null;
}

interface Difference {
  readonly subject: string;
  /** Each range includes its first version, and ends before its second. */
  readonly versions: readonly (readonly [string, string])[];
  /** False if the configuration or the data rules it out. */
  readonly applies: (site: Site) => boolean;
  readonly what: string;
  readonly advice: string | ((site: Site) => string);
}

const lacks =
  (key: string) =>
  ({ settings }: Site): boolean =>
    [undefined, 'default'].includes(settings.get(key)?.source.kind);

function hidesZnodes({ config, restricted }: Site): boolean {
  return !config.skipACL && restricted?.count !== 0;
}

/** ZooKeeper 3.10 runs its AdminServer only if it is asked to. */
function hasAdminServer(site: Site): boolean {
  if (lacks('admin.enableServer')(site)) return isIn(site.version, [['3.5', '3.10']]);
  return site.settings.boolean('admin.enableServer');
}

/** A port lacks TLS 1.2 only because of `protocol`, and not by a list of versions. */
function dropsTls12(site: Site, tls: TlsConfig | null | undefined, prefix: string): boolean {
  return tls?.protocols.includes('TLSv1.2') === false && lacks(`${prefix}.enabledProtocols`)(site);
}

export const DIFFERENCES: readonly Difference[] = [
  {
    subject: '`exists` and watches',
    versions: [
      ['3.4', '3.8.4'],
      ['3.9', '3.9.2'],
    ],
    applies: hidesZnodes,
    what: 'ZooKeeper before 3.8.4 and 3.9.2 answers exists, and sends watch events, without any permission, but Quoll requires READ on the znode',
    advice: ({ restricted }) =>
      `kazoo then cannot start in a chroot that it may not read, and Curator may fail to create parents. Give such clients READ on their paths and on the znodes above them${namesOf(restricted)}`,
  },
  {
    subject: '`getACL`',
    versions: [
      ['3.4', '3.4.14'],
      ['3.5', '3.5.5'],
    ],
    applies: ({ config, restricted }) => !config.skipACL && restricted?.areAllAclsOpen !== true,
    what: 'ZooKeeper before 3.4.14 and 3.5.5 answers getACL without any permission, but Quoll requires READ or ADMIN, and hides digest hashes without ADMIN',
    advice: 'Give ADMIN to the tools that compare or copy ACLs',
  },
  {
    subject: 'Four-letter words',
    versions: [['3.4', '3.5.3']],
    applies: lacks(WHITELIST),
    what: 'ZooKeeper before 3.5.3 answers ruok, stat, mntr and other four-letter words by default, but of its words Quoll answers only srvr',
    advice: `List in zoo.cfg the words that your probes and monitoring use, for example:\n  ${WHITELIST}=ruok,stat,mntr,conf,isro,hlth,mbrs`,
  },
  {
    subject: 'Whitelist',
    versions: [['3.4', '4']],
    applies: ({ config }) =>
      ['hlth', 'mbrs'].some((one) => !config.fourLetterWhitelist.includes(one)),
    what: `${WHITELIST} lacks hlth or mbrs, without which "quoll status" from another machine is incomplete`,
    advice: ({ settings }) => {
      const words = new Set([...settings.words(WHITELIST), 'hlth', 'mbrs']);
      return `ZooKeeper ignores these words, so set in zoo.cfg:\n  ${WHITELIST}=${[...words].join()}`;
    },
  },
  {
    subject: 'Port 8080',
    versions: [['3.5', '3.10']],
    applies: ({ config }) => !config.http.isAdminConfigured,
    ...ADMIN_PORT_CLOSES,
  },
  {
    subject: '`/commands/dump`',
    versions: [['3.5', '4']],
    applies: (site) => hasAdminServer(site) && hidesZnodes(site),
    what: "ZooKeeper's /commands/dump, watches and watches_by_path show all paths to anyone, but Quoll omits those that the caller may not read",
    advice: 'Give credentials to the scripts that use these commands',
  },
  {
    subject: '`/commands/snapshot`',
    versions: [['3.9', '4']],
    applies: (site) => hasAdminServer(site) && site.settings.boolean('admin.snapshot.enabled'),
    what: 'ZooKeeper 3.9 and later let a user with all permissions on the root download /commands/snapshot, but Quoll requires the super user, and sends a backup in its own format',
    advice:
      'Give backup jobs the credentials of the super user, or change them to run "quoll backup"',
  },
  {
    subject: '`/commands/restore`',
    versions: [['3.9', '4']],
    applies: hasAdminServer,
    what: 'ZooKeeper 3.9 and later restore a snapshot through /commands/restore, but Quoll does not',
    advice: 'Change your restore procedure to "quoll restore"',
  },
  {
    subject: '`/commands/shed_connections`',
    versions: [['3.10', '4']],
    applies: hasAdminServer,
    what: 'ZooKeeper 3.10 lets a user with all permissions on the root call /commands/shed_connections, but Quoll requires the super user',
    advice:
      'Give such scripts the credentials of the super user, or change them to run "quoll shed"',
  },
  {
    subject: '`reconfig`',
    versions: [['3.5', '3.5.3']],
    applies: ({ config }) => config.ensemble !== null,
    what: 'ZooKeeper 3.5.0 to 3.5.2 let any client call reconfig, but Quoll requires reconfigEnabled=true, and WRITE on /zookeeper/config',
    advice: 'If you use reconfig, set that key, and call it as the super user',
  },
  {
    subject: 'TTL znodes',
    versions: [['3.5.3', '3.5.4']],
    applies: lacks('extendedTypesEnabled'),
    what: 'ZooKeeper 3.5.3 creates TTL znodes by default, but Quoll does not',
    advice: 'If applications create them, add to zoo.cfg:\n  extendedTypesEnabled=true',
  },
  {
    subject: 'Recursive watches',
    versions: [['3.6', '3.9']],
    applies: () => true,
    what: 'ZooKeeper 3.6 to 3.8 also remove a persistent or recursive watch when a client removes its watches of type Data, but Quoll keeps it',
    advice: 'Applications that remove such watches must use the type Any',
  },
  {
    subject: 'Unused containers',
    versions: [['3.10', '4']],
    applies: lacks(NEVER_USED),
    what: 'ZooKeeper 3.10 deletes a container that has never had a child after five minutes, but Quoll keeps it',
    advice: `To delete them, add to zoo.cfg:\n  ${NEVER_USED}=300000`,
  },
  {
    subject: 'TLS 1.2 clients',
    versions: [['3.9.6', '4']],
    applies: (site) => dropsTls12(site, site.config.clientTls, 'ssl'),
    what: "with ssl.protocol=TLSv1.3, ZooKeeper 3.9.6 and later still accept TLS 1.2, but Quoll does not. ZooKeeper's Java client 3.8 uses only TLS 1.2 by default",
    advice: 'To keep such clients, add to zoo.cfg:\n  ssl.enabledProtocols=TLSv1.2,TLSv1.3',
  },
  {
    subject: 'TLS 1.2 on the AdminServer',
    versions: [['3.6', '4']],
    applies: (site) => dropsTls12(site, site.config.http.admin?.tls, 'ssl.quorum'),
    what: "ZooKeeper's AdminServer accepts TLS 1.2 in spite of ssl.quorum.protocol=TLSv1.3, but Quoll's HTTP port does not",
    advice:
      'If probes or monitoring need TLS 1.2, add this line to zoo.cfg, which allows it between the servers too:\n  ssl.quorum.enabledProtocols=TLSv1.2,TLSv1.3',
  },
  {
    subject: 'Old logs',
    versions: [['3.4', '4']],
    applies: (site) =>
      !site.config.archive && (lacks(PURGE)(site) || site.settings.number(PURGE) <= 0),
    what: 'ZooKeeper keeps all snapshots and logs unless autopurge is set, but Quoll purges them, and keeps about a day of history',
    advice: 'If you rely on older history, set quoll.archive.url for a continuous backup',
  },
];

/** The version in the first line of `srvr`. Vendors add a suffix, such as `-cdh5.16.2`. */
export function versionIn(srvr: string): string | null {
  return /^Zookeeper version: (3\.\d+\.\d+)/m.exec(srvr)?.[1] ?? null;
}

/** Only warnings: the preflight cannot know whether any client relies on a difference. */
export function checkVersion(site: Site): Finding[] {
  const findings = DIFFERENCES.filter(
    (row) => isIn(site.version, row.versions) && row.applies(site),
  ).map(({ what, advice }): Finding => {
    return {
      severity: 'warning',
      what,
      advice: typeof advice === 'string' ? advice : advice(site),
    };
  });
  return site.version === null ? [UNKNOWN_VERSION, ...findings] : findings;
}

const UNKNOWN_VERSION: Finding = {
  severity: 'warning',
  what: 'ZooKeeper did not report its version in reply to srvr, so the warnings cover all versions',
  advice: 'Run the preflight while ZooKeeper serves to see only those that apply',
};

/** An unknown version may be any. */
function isIn(version: string | null, ranges: Difference['versions']): boolean {
  if (version === null) return true;
  return ranges.some(([from, end]) => rank(from) <= rank(version) && rank(version) < rank(end));
}

function rank(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(Number);
  return (major * 1_000 + minor) * 1_000 + patch;
}

function namesOf(restricted: RestrictedZnodes | null): string {
  if (restricted === null) return '';
  const { paths, count } = restricted;
  const more = count > paths.length ? ` and ${count - paths.length} more` : '';
  return `. Not every client may read ${printable(paths.join(', '))}${more}`;
}
