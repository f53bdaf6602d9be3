// `quoll transfer-leadership` under load: through the leader and through a follower, and what it
// refuses. No client loses its connection.
import { runQuoll } from '../../lib/commands.mjs';
import { withCrowd } from '../lib/scenario.mjs';

const local = (ensemble, id) => ['--data-dir', ensemble.member(id).dataDirectory];

async function expectOutput({ ensemble, report }, args, code, text) {
  const options = { binary: ensemble.binary, timeout: 120_000 };
  const result = await runQuoll(['transfer-leadership', ...args.map(String)], options);
  const said = result.stdout + result.stderr;
  const isRight = result.code === code && said.includes(text);
  report.check(`it says "${text}"`, [isRight ? null : `code ${result.code}: ${said}`]);
}

async function transfer(scenario, role) {
  const { ensemble, crowd, report } = scenario;
  const from = await ensemble.leader();
  const [to, follower] = ensemble.ids.filter((id) => id !== from);
  const args = role === 'leader' ? local(ensemble, from) : [to, ...local(ensemble, follower)];
  await scenario.fault(`transfer through the ${role}`, {
    strike: () =>
      crowd.pace.fullDuring(expectOutput(scenario, args, 0, `the leadership from server ${from}`)),
    untouched: ensemble.ids,
  });
  const leader = await ensemble.leader();
  const isRight = role === 'leader' ? leader !== from : leader === to;
  report.check('the leader has changed', [isRight ? null : `server ${leader} leads`]);
}

export async function run(context) {
  // If the successor's fsync outlasts the election timeout, any voter may win.
  const settings = { 'quoll.electionTimeoutMs': 2_500 };
  await withCrowd(context, 'transfer', { settings }, async (scenario) => {
    const { ensemble, report } = scenario;
    for (const role of ['leader', 'follower']) await transfer(scenario, role);
    scenario.reportGaps('leadership transfer');
    const leader = await ensemble.leader();
    const follower = ensemble.ids.find((id) => id !== leader);
    const there = local(ensemble, follower);
    await expectOutput(scenario, [leader, ...there], 0, 'is already the leader');
    await expectOutput(scenario, [99, ...there], 1, 'server 99 is not a voter');
    await expectOutput(scenario, ['two', ...there], 2, 'Expected a server id');
    const anonymous = ['--server', `127.0.0.1:${ensemble.port(leader)}`];
    await expectOutput(scenario, anonymous, 1, 'only the super user');
    const last = await ensemble.leader();
    report.check('a refusal changes nothing', [last === leader ? null : `server ${last} leads`]);
  });
}
