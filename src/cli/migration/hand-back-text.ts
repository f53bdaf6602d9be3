/** What `quoll hand-back` prints. */
import { commandText } from '../../common/base/command-text.ts';
import { printable } from '../../common/base/printable.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import { exportPathOf } from '../../server/runtime/hand-back/files.ts';
import type {
  MachineReadiness,
  Readiness,
  RunProgress,
} from '../../server/runtime/hand-back/messages.ts';
import type { Report, Result } from '../../server/runtime/hand-back/protocol.ts';
import { columns } from '../terminal.ts';

export const BY_HAND =
  'If a participant is lost, stop and disable Quoll on every machine, run "quoll export" on one participant, and give that export to "quoll install-export" on all';

export function readinessText(readiness: Readiness): string {
  const { machines, obstacles, survey, isReady, dynamicObservers } = readiness;
  const { znodes, zxid, sessions, resumableSessions, requiredFlags, oldestZooKeeper } = survey;
  const rows = machines.map((machine) => [
    String(machine.serverId),
    printable(machine.host || '-'),
    machine.isVoter ? 'voter' : 'observer',
    printable(stateOf(machine)),
  ]);
  const facts = [
    ['Data:', `${znodes} znodes, at zxid ${zxidText(zxid)}`],
    ['Sessions that would be lost:', `${sessions - resumableSessions} of ${sessions}`],
    ['JVM flags for ZooKeeper:', printable(requiredFlags.join(' ')) || 'none'],
    ['Oldest ZooKeeper for this data:', printable(oldestZooKeeper)],
  ];
  if (dynamicObservers.length > 0)
    facts.push(['Dynamic observers, which take no part:', printable(dynamicObservers.join(', '))]);
  return [
    columns([['SERVER', 'HOST', 'ROLE', 'STATE'], ...rows]),
    `\n${columns(facts)}\n`,
    ...obstacles.map((obstacle) => `Not ready: ${printable(obstacle)}.\n`),
    `The ensemble is ${isReady ? 'ready' : 'not ready'} to hand back.\n`,
  ].join('');
}

function stateOf({ obstacles, isDown, installs, dataDir }: MachineReadiness): string {
  if (obstacles.length > 0) return `not ready: ${obstacles.join('. ')}`;
  if (isDown) return 'down: takes no part';
  return installs
    ? `ready: installs its export in ${dataDir}`
    : `ready: leaves its export for "quoll install-export", because ${dataDir} has no fence`;
}

export function readinessFields({ survey, ...readiness }: Readiness): object {
  const { isReady, machines, obstacles, dynamicObservers } = readiness;
  return { isReady, machines, obstacles, dynamicObservers, ...survey, zxid: zxidText(survey.zxid) };
}

export function resultFields(progress: RunProgress, readiness: Readiness | null): object {
  const { participants, reports, down, unreachable } = progress;
  const machines = participants.map((serverId) => {
    const { step = null, failure = null, result } = reportIn(progress, serverId) ?? {};
    const exportDir = result ? exportPathOf(result.dataDir) : null;
    return { serverId, step, failure, isInstalled: result?.isInstalled === true, exportDir };
  });
  const dynamicObservers = readiness?.dynamicObservers ?? null;
  return { machines, down, unreachable, dynamicObservers, requiredFlags: flagsIn(reports) };
}

/** A row for each member, and once all participants have finished, what is left to do. */
export function resultText(progress: RunProgress, readiness: Readiness | null): string {
  const { participants, down, reports } = progress;
  const rows = [
    ...participants.map((id) => [String(id), printable(outcomeText(progress, id))]),
    ...down.map((id) => [String(id), 'was down, and has outdated data']),
  ];
  const table = columns([['SERVER', 'RESULT'], ...rows]);
  const isComplete = participants.every((id) => reportIn(progress, id)?.step === 'finished');
  if (!isComplete) return table;
  const flags = printable(flagsIn(reports).join(' '));
  const observers = readiness?.dynamicObservers;
  const steps = [
    "Disable Quoll's service on every machine. A container may be restarted after its exit with 0, and then refuses to start: replace its image by ZooKeeper's.",
    ...reports.flatMap(({ serverId, result }) =>
      result === null || result.isInstalled
        ? []
        : `On server ${serverId}, run as root, with the path of ZooKeeper's zoo.cfg:\n     ${installCommand(result)}`,
    ),
    `Enable and start ZooKeeper on ${serversText(participants)}${flags && `, with ${flags}`}.`,
    ...(down.length > 0 ? [downText(progress)] : []),
    ...(observers?.length === 0
      ? []
      : [
          `Stop ${observers ? `the dynamic observers: ${printable(observers.join(', '))}` : 'any dynamic observers'}.`,
        ]),
  ];
  const list = steps.map((step, at) => `${at + 1}. ${step}\n`).join('');
  return `${table}\nQuoll has stopped, and every participant has every write. Now:\n${list}`;
}

export function stuckText({ unreachable, reports }: RunProgress): string {
  const who = `${serversText(unreachable)} cannot be reached`;
  const again = 'Start Quoll there, and run "quoll hand-back --finish"';
  const finished = reports.find(({ result }) => result !== null)?.result;
  if (finished == null)
    return `${who}, and may have committed, so the others wait. ${again}. ${BY_HAND}`;
  const copy = printable(exportPathOf(finished.dataDir));
  return `${who}, but every participant has committed, so Quoll will not serve again. ${again}. Or stop and disable Quoll on every machine, and start ZooKeeper where the export is installed. The other machines then need "quoll install-export" with a copy of ${copy}, and no new "quoll export"`;
}

function outcomeText(progress: RunProgress, serverId: number): string {
  const { step = 'no report', failure, result } = reportIn(progress, serverId) ?? {};
  if (result == null)
    return progress.unreachable.includes(serverId) ? `unreachable (${step})` : step;
  if (result.isInstalled) return `installed its export in ${result.dataDir}, and lifted the fence`;
  const left = `left its export in ${exportPathOf(result.dataDir)}`;
  return failure ? `${left}, and could not install it: ${failure}` : left;
}

function installCommand({ dataDir, dataLogDir }: Result): string {
  const logs = dataLogDir === dataDir ? [] : ['--data-log-dir', dataLogDir];
  return commandText`quoll install-export ${dataDir} ${logs} --from ${exportPathOf(dataDir)} --zookeeper-config ZOO_CFG`;
}

function downText({ down, reports: [own] }: RunProgress): string {
  const copy = printable(exportPathOf(own?.result?.dataDir ?? ''));
  return `Before ${serversText(down)} can return, disable Quoll there, copy ${copy} from server ${own?.serverId}, and give it to "quoll install-export". Never run "quoll recover" there: it would serve outdated data beside ZooKeeper.`;
}

function serversText(ids: readonly number[]): string {
  return `${ids.length === 1 ? 'server' : 'servers'} ${ids.join(', ')}`;
}

function reportIn({ reports }: RunProgress, id: number): Report | undefined {
  return reports.find(({ serverId }) => serverId === id);
}

function flagsIn(reports: readonly Report[]): readonly string[] {
  return reports.find(({ result }) => result !== null)?.result?.requiredFlags ?? [];
}
