// Runs the image's ENTRYPOINT and CMD as a local process, with a directory in place of its file
// system and a loopback address in place of its network.
import { readFileSync } from 'node:fs';
import { connect } from '../../dist/client.js';
import { deployPath, start } from './programs.mjs';

const dockerfile = readFileSync(deployPath('docker/Dockerfile'), 'utf8');
const instruction = (name) => new RegExp(`^${name} (.*)$`, 'm').exec(dockerfile)[1];
const [installedAt] = JSON.parse(instruction('ENTRYPOINT'));
const [, source] = new RegExp(`^COPY deploy/(\\S+) ${installedAt}$`, 'm').exec(dockerfile);
export const entrypoint = deployPath(source);

export function containerEnv(root, variables) {
  const defaults = [...instruction('ENV').matchAll(/(ZOO_\w+)=(\S+)/g)].map((m) => m.slice(1));
  const all = [...defaults, ...Object.entries(variables)];
  return Object.fromEntries(
    all.map(([name, text]) => [name, text.replace(/(?<=^|=)\//g, `${root}/`)]),
  );
}

export function startContainer({ name, root, ip }, variables) {
  const keys = ['admin.serverAddress'];
  const isSecure = variables.QUOLL_CFG?.includes('secureClientPort');
  keys.push(isSecure ? 'secureClientPortAddress' : 'clientPortAddress');
  if (variables.QUOLL_JOIN) keys.push('gossip.address');
  const QUOLL_CFG = [variables.QUOLL_CFG, ...keys.map((key) => `${key}=${ip}`)].join('\n');
  const env = containerEnv(root, { ...variables, QUOLL_CFG });
  return Object.assign(start(name, [entrypoint, ...JSON.parse(instruction('CMD'))], env), { env });
}

export async function withClient(address, work) {
  const zk = await connect(address);
  try {
    return await work(zk);
  } finally {
    await zk.close();
  }
}
