// Compares every `mntr` series that has ZooKeeper's name, on three servers of each kind.
//   node test/differential/metrics.mjs
import { readFileSync } from 'node:fs';
import { testWithReport } from '../lib/report.mjs';
import { measure } from './metrics-workload.mjs';

const value = ({ after }, name) => Number(after.get(name));
const growth = (server, name) => value(server, name) - Number(server.before.get(name) ?? 0);
const anyValue = () => true;

/** The first rule that matches a name applies. A series without a rule must be equal. */
const rules = [
  [/^(version|.*_file_descriptor_count)$/, anyValue],
  // Durations depend on the machine.
  [/^(avg|min|max|sum|p\d+)_.*(time|latency)$/, anyValue],
  // Each system has its own reasons for a snapshot.
  [/^cnt_snapshottime$/, anyValue],
  // ZooKeeper counts these only with Netty.
  [/^non_mtls_/, anyValue],
  // Elections can take several rounds, and the log formats differ.
  [
    /uptime$|^looking_count|^cnt_(election|unavailable)_time|^cnt_fsynctime|_proposal_size$/,
    (name, ours, theirs) => Math.sign(value(ours, name)) === Math.sign(value(theirs, name)),
  ],
  // The last few entries may not have been known as decided before the restart.
  [/_startup_txns_loaded$/, (name, a, b) => Math.abs(value(a, name) - value(b, name)) <= 8],
  // ZooKeeper counts each 8 KiB of its own `mntr` answer as a packet, and a frame only once whole.
  [/^packets_sent$/, growsAlike(3)],
  [/^bytes_received_count$/, growsAlike(4)],
  // These include the membership text, and the launcher's probes for readiness.
  [
    /^(approximate_data_size|packets_received)$|revalidate_count$|^connection_\w+_count$/,
    growsAlike(0),
  ],
  // Each system writes /zookeeper/config in its own way while the ensemble forms.
  [/^(avg|min|max)_zookeeper_write_per_namespace$/, anyValue],
  [/^(cnt|sum)_zookeeper_write_per_namespace$|^cnt_leader_unavailable_time$/, growsAlike(0)],
  // While ZooKeeper's ensemble forms, timing decides whether a follower gets a snapshot or a diff.
  [/^(diff|snap)_count$/, growsAlike(0)],
  [/^(cnt_connection_token_deficit|connection_rejected)$/, growsAlike(0)],
  [/./, (name, ours, theirs) => ours.after.get(name) === theirs.after.get(name)],
];

/** The test polls a restarted server until it is back, so its traffic is not comparable. */
const polled = /^(packets|bytes)_|^connection_(request|drop)_count|^cnt_connection_token_deficit/;
/** ZooKeeper counts all writes that it replays, and Quoll only those not known as decided. */
const replayed = /_write_per_namespace$/;
/** ZooKeeper 3.4 had these two, and its collectors still read them. */
const classic = ['followers', 'fsync_threshold_exceed_count'];
const zabbix = ['diff_count', 'snap_count', 'revalidate_count', 'connection_revalidate_count'];

function growsAlike(tolerance) {
  return (name, ours, theirs) => Math.abs(growth(ours, name) - growth(theirs, name)) <= tolerance;
}

function differences(role, ours, theirs) {
  const names = [...ours.after.keys()].filter((name) => !/quoll_|^gossip_/.test(name));
  return [...new Set([...names, ...zabbix])].flatMap((name) => {
    const isIncomparable = role === 'restarted' && (polled.test(name) || replayed.test(name));
    if (classic.includes(name) || isIncomparable) return [];
    const [, agrees] = rules.find(([pattern]) => pattern.test(name));
    const isInBoth = ours.after.has(name) && theirs.after.has(name);
    const wasReset = role === 'restarted' && name !== 'approximate_data_size';
    const sinceStart = (server) => (wasReset ? { ...server, before: new Map() } : server);
    if (isInBoth && agrees(name, sinceStart(ours), sinceStart(theirs))) return [];
    const text = ({ before, after }) => `${before.get(name)} to ${after.get(name)}`;
    return [`${name}: Quoll ${text(ours)}, ZooKeeper ${text(theirs)}`];
  });
}

/** The series that the manual lists as absent, as patterns for keys of `mntr`. */
function listedAsAbsent() {
  const page = new URL('../../docs/reference/compatibility.md', import.meta.url);
  const [, section] = /^## Absent metrics$(.*?)^## /ms.exec(readFileSync(page, 'utf8'));
  const names = section.match(/^\|.*/gm).flatMap((row) => row.match(/(?<=`)[\w*]+(?=`)/g) ?? []);
  const prefix = '((avg|min|max|cnt|sum|p\\d+)_)?(\\d+_)?';
  return names.map((name) => new RegExp(`^${prefix}${name.replaceAll('*', '.*')}$`));
}

/** The names that some server reports. */
const namesOf = (servers) =>
  new Set(Object.values(servers).flatMap(({ after }) => [...after.keys()]));

testWithReport('mntr agrees with ZooKeeper', { timeout: 900_000 }, async (report) => {
  const zookeeper = await measure('zookeeper-3.10.0');
  const quoll = await measure('quoll');
  for (const [role, ours] of Object.entries(quoll)) {
    report.check(`the ${role} server counts alike`, differences(role, ours, zookeeper[role]));
  }
  const absent = listedAsAbsent();
  const isListed = (name) => absent.some((pattern) => pattern.test(name));
  const served = namesOf(quoll);
  report.check(
    'the manual lists exactly the absent series',
    [...namesOf(zookeeper)].filter((name) => served.has(name) === isListed(name)),
  );
  const early = [...quoll.leader.after].map(([name, text]) => `zk_${name}\t${text}\n`).join('');
  const late = ['synced_followers', 'pending_syncs', 'learners', 'quorum_size'].filter(
    (name) => !new RegExp(`^zk_${name}\t\\d+\n`, 'm').test(early.slice(0, 1024)),
  );
  report.check("the first 1,024 bytes have the leader's series", late);
});
