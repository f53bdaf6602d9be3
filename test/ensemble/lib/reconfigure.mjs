// Changes of the configuration, by ZooKeeper's own clients.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { projectRoot } from '../../lib/servers.mjs';

const execute = promisify(execFile);
export const kazoo = [
  '/usr/bin/python3',
  join(projectRoot, 'test/ensemble/clients/reconfigure.py'),
];

async function reconfigure([program, ...args], ensemble, joining, leaving) {
  const texts = [ensemble.connectString, joining ?? '-', leaving ?? '-'];
  const { stdout } = await execute(program, [...args, ...texts], { timeout: 120_000 });
  return stdout;
}

function idsIn(text) {
  return [...text.matchAll(/^server\.(\d+)=/gm)]
    .map(([, id]) => Number(id))
    .toSorted((a, b) => a - b);
}

/** One change under load; everybody's connections stay but those of `leaver`. */
export async function change(scenario, title, { command, joining, leaving, wanted }) {
  const { ensemble, crowd, report } = scenario;
  let text = '';
  await scenario.fault(title, {
    strike: async () => {
      text = await crowd.pace.fullDuring(reconfigure(command, ensemble, joining, leaving));
    },
    untouched: ensemble.ids.filter((id) => String(id) !== leaving),
  });
  report.check(`${title}: the configuration names ${wanted}`, [
    String(idsIn(text)) === String(wanted) ? null : `it is:\n${text}`,
  ]);
}
