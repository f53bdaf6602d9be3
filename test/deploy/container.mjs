// Runs the image's ENTRYPOINT and CMD as a local process, with a directory in place of its file
// system and a loopback address in place of its network.
import { readFileSync } from 'node:fs';
import { connect } from '../../dist/client.js';
import { deployPath, start } from './programs.mjs';

const dockerfile = readFileSync(deployPath('docker/Dockerfile'), 'utf8');
const instruction = (name) => new RegExp(`^${name} (.*)$`, 'm').exec(dockerfile)[1];
export const imageCommand = ['ENTRYPOINT', 'CMD'].flatMap((name) => JSON.parse(instruction(name)));
export const imageEnv = Object.fromEntries(
  [...instruction('ENV').matchAll(/(ZOO_\w+)=(\S+)/g)].map((match) => match.slice(1)),
);
const [, source] = new RegExp(`ln -s /opt/quoll/(\\S+) ${imageCommand[0]}`).exec(dockerfile);
export const entrypoint = deployPath(source);

export function containerEnv(root, variables) {
  const all = Object.entries({ ...imageEnv, ...variables });
  return Object.fromEntries(
    all.map(([name, text]) => [name, text.replace(/(?<=^|=)\//g, `${root}/`)]),
  );
}

export function startContainer({ name, root, ip }, variables) {
  const addresses = [`admin.serverAddress=${ip}`, `clientPortAddress=${ip}`];
  const QUOLL_CFG = [variables.QUOLL_CFG, ...addresses].join('\n');
  const env = containerEnv(root, { ...variables, QUOLL_CFG });
  return Object.assign(start(name, [entrypoint, ...imageCommand.slice(1)], env), { env });
}

export async function withClient(address, work) {
  const zk = await connect(address);
  try {
    return await work(zk);
  } finally {
    await zk.close();
  }
}
