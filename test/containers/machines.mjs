// Three servers and a workstation, with only what the production page lists as its requirements.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { MACHINE_IMAGE } from './images.mjs';
import { podman, scratch, until, write } from './podman.mjs';

export const SERVERS = { zk1: '10.89.7.11', zk2: '10.89.7.12', zk3: '10.89.7.13' };
const ADDRESSES = { ...SERVERS, workstation: '10.89.7.10' };

/** The operator's directory, which has the same path on the workstation and here. */
export const workDirectory = () => join(scratch(), 'work');

/** Runs a script as root. */
export const onServer = (host, script) => podman('exec', host, 'bash', '-ec', script);

/** Runs a script as an ordinary user. */
export function onWorkstation(script) {
  const options = ['--user=ops', `--workdir=${workDirectory()}`];
  return podman('exec', ...options, 'workstation', 'bash', '-ec', script);
}

async function boot(name, source, target, image = MACHINE_IMAGE) {
  mkdirSync(source, { recursive: true });
  // Debian's installer gives a machine's own name this address.
  const names = Object.entries({ localhost: '127.0.0.1', ...ADDRESSES, [name]: '127.0.1.1' });
  const hosts = write(`${name}.hosts`, names.map(([host, ip]) => `${ip} ${host}\n`).join(''));
  const options = [
    ...[`--name=${name}`, `--hostname=${name}`, '--network=site', `--ip=${ADDRESSES[name]}`],
    ...['--no-hosts', `--volume=${hosts}:/etc/hosts`, `--volume=${source}:${target}`],
    // The unit's restrictions are mounts, for which systemd needs SYS_ADMIN.
    ...['--systemd=always', '--cap-add=SYS_ADMIN,SYS_CHROOT,AUDIT_WRITE'],
    // Init scripts identify another user's process by its program.
    '--cap-add=SYS_PTRACE',
  ];
  await podman('run', '--detach', ...options, image, '/lib/systemd/systemd');
  await until(`${name} has booted`, () =>
    onServer(name, 'systemctl is-active multi-user.target').catch(() => ''),
  );
}

const createNetwork = () =>
  podman('network', 'create', '--disable-dns', '--subnet=10.89.7.0/24', 'site');

/** Only the servers, from another image, with the directory `files` at /files. */
export async function bootServers(image, files) {
  await createNetwork();
  for (const host of Object.keys(SERVERS)) await boot(host, files, '/files', image);
}

export async function bootMachines() {
  await createNetwork();
  await boot('workstation', workDirectory(), workDirectory());
  await onServer(
    'workstation',
    `useradd --create-home ops
    chown ops ${workDirectory()}
    echo 'ops ALL=NOPASSWD: ALL' > /etc/sudoers.d/ops`,
  );
  const key = await onWorkstation(`
    ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
    printf 'User root\\nStrictHostKeyChecking accept-new\\n' > ~/.ssh/config
    cat ~/.ssh/id_ed25519.pub`);
  for (const host of Object.keys(SERVERS)) {
    await boot(host, join(scratch(), 'backup'), '/mnt/backup');
    await onServer(host, `mkdir -p ~/.ssh; echo '${key}' > ~/.ssh/authorized_keys`);
  }
  // The next free user id differs between real machines too.
  await onServer('zk2', 'useradd --system other');
}
