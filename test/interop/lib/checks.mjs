// The register of checks for suites that are written in JavaScript: prints the lines that
// suite.mjs reads, gives each check a root path of its own and a time limit.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { within } from '../../lib/waiting.mjs';

export { eventually } from '../../lib/waiting.mjs';

const checkLimitMs = 300_000;
const checks = [];

export function check(name, body) {
  checks.push({ name, body });
}

/** Sends one command to the runner's proxy, and waits until it is done. */
export async function proxy(word) {
  const [host, port] = process.env.INTEROP_PROXY_CONTROL.split(':');
  const socket = connect(Number(port), host);
  socket.write(`${word}\n`);
  const [answer] = await once(socket, 'data');
  socket.destroy();
  if (String(answer) !== 'done\n') throw new Error(`the proxy answers ${answer}`);
}

async function runOne({ name, body }) {
  const started = Date.now();
  const root = `/interop-js-${randomBytes(6).toString('hex')}`;
  try {
    await within('the check ends', body(root), checkLimitMs);
    console.log(`ok ${Date.now() - started} ${name}`);
    return true;
  } catch (error) {
    console.error(error);
    const reason = String(error.message).replaceAll(/\s+/g, ' ');
    console.log(`not ok ${Date.now() - started} ${name} :: ${reason}`);
    return false;
  }
}

export async function runAll() {
  const chosen = checks.filter(({ name }) => name.includes(process.env.INTEROP_MATCH ?? ''));
  for (const { name } of chosen) console.log(`plan ${name}`);
  let good = true;
  for (const one of chosen) good = (await runOne(one)) && good;
  // Standard output is a pipe here: it has to be empty before the process may end.
  process.stdout.write('', () => process.exit(good ? 0 : 1));
}
