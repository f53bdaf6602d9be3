// What root does with files that the server's user can change. Needs root.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { blocksOf } from '../lib/manual.mjs';
import { imageEnv } from './container.mjs';
import { deployPath, makeDirectory, run } from './programs.mjs';

const START = 'entrypoint.sh zkServer.sh start-foreground >&2';

async function inImage(script, env = {}) {
  const unshare = ['unshare', '--mount', '--pid', '--net', '--fork', 'bash'];
  const args = [`${import.meta.dirname}/image-root.sh`, makeDirectory('root'), deployPath('.')];
  const variables = { ...imageEnv, QUOLL_IMAGE: 'drop-in', ...env };
  return (await run([...unshare, ...args, script], variables)).trim();
}

export async function scriptsDropRoot() {
  for (const command of ['zkServer.sh status', 'sh /opt/quoll/bin/zkCli.sh ls /']) {
    const script = `${START}; echo 'id -u' >/conf/java.env; ${command}`;
    assert.match(await inImage(script), /^1000\n\S+ as 1000$/);
    assert.match(await inImage(script, { QUOLL_IMAGE: 'default' }), /^0\n\S+ as 0$/);
  }
}

export async function wrappedStart() {
  const bitnami = {
    ZOO_SERVER_ID: '2',
    ZOO_SERVERS: 'a:2888:3888,b:2888:3888',
    ZOO_ENABLE_AUTH: 'yes',
    ZOO_SERVER_USERS: 'user',
    ZOO_SERVER_PASSWORDS_FILE: '/password',
  };
  for (const [data, env] of [
    ['/data /datalog', {}],
    ['/bitnami/zookeeper/data', bitnami],
    ['/var/lib/zookeeper/{data,log}', { ZOOKEEPER_CLIENT_PORT: '2181', ZOOKEEPER_SERVER_ID: '2' }],
  ]) {
    for (const command of ['zkServer.sh start-foreground', 'quoll serve /conf/zoo.cfg']) {
      const script = `volume /conf ${data}; echo secret >/password
        entrypoint.sh sh -c '${command}'; find /conf ${data} ! -uid 1000`;
      assert.equal(await inImage(script, env), 'serve as 1000');
    }
  }
  assert.equal(await inImage('quoll get serve'), 'get as 0');
  assert.equal(await inImage('quoll serve', { QUOLL_IMAGE: 'default' }), 'serve as 0');
}

export async function launcherKeepsVariables() {
  const script = `printf '#!/usr/bin/env -S printenv LC_ALL a.b quoll_locale\\n' >/opt/quoll/bin/node
    env LC_ALL=missing a.b=dotted quoll ls 2>&1 | xargs; env -u LC_ALL quoll ls 2>&1 | wc -l`;
  assert.equal(await inImage(script), 'missing dotted\n0');
}

export async function linkedOutput() {
  const out = '/logs/zookeeper-root-server-host.out';
  const env = { QUOLL_IMAGE: 'default', USER: 'root', HOSTNAME: 'host', ZOOPIDFILE: '/pid' };
  const cases = [
    [`as 1000 ln -s /mnt/file ${out}`, 'old', 'new'],
    [`as 1000 ln -s /mnt/missing ${out}`, 'old', 'new'],
    [`ln /mnt/file ${out}`, 'old', 'new'],
    [`ln -s /mnt/file ${out}`, 'old new', 'old new'],
    [`cp /mnt/file ${out}`, 'old', 'old new'],
    [`as 1000 cp /mnt/file ${out}`, 'old', 'old new'],
  ];
  const check = async ([prepare, elsewhere, logged]) => {
    const script = `echo old >/mnt/file; : >/conf/zoo.cfg; mkfifo /logged; ${prepare}
      echo '[ "$3" != serve ] || { echo new; : >/logged; sleep 600; }; echo' >/opt/quoll/bin/node
      zkServer.sh start >&2; cat /logged; cat /mnt/* | xargs; xargs <${out}`;
    assert.equal(await inImage(script, env), `${elsewhere}\n${logged}`, prepare);
  };
  await Promise.all(cases.map(check));
}

export async function untrustedConfig() {
  for (const [change, owner] of [
    ['true', '1000'],
    ['mv zoo.cfg real; ln -s real zoo.cfg', '1000'],
    ['chown 1000 zoo.cfg; mount --bind -o ro zoo.cfg zoo.cfg', '1000'],
    ['chown 1000 zoo.cfg; chmod 444 zoo.cfg', '0'],
    ['chmod 666 zoo.cfg', '0'],
    ['mv zoo.cfg real; ln -s real zoo.cfg; chown -h 1000 zoo.cfg', '0'],
  ]) {
    const script = `volume /conf /mnt; cd /conf; echo dataLogDir=/mnt >zoo.cfg; ${change}`;
    assert.equal(await inImage(`${script}; ${START}; owners /mnt`), owner, change);
  }
  const env = { ZOO_DATA_LOG_DIR: '/opt/quoll/libexec' };
  assert.equal(await inImage(`${START}; ls /opt/quoll`, env), 'bin\ndocker');
}

export async function hostLogs() {
  assert.equal(await inImage(`volume /logs; ${START}; owners /logs`), '1000');
  assert.equal(await inImage(`volume /logs; : >/logs/a; ${START}; owners /logs{,/a}`), '0 0');
}

export async function linkedId() {
  const script = `echo kept >/file; ln -s /file /data/myid.tmp; ln -s /mnt /data/myid
    entrypoint.sh cat /file /data/myid; ls /mnt`;
  assert.equal(await inImage(script), 'kept\n1');
}

export async function ownerOfId() {
  const script = 'umask 077; entrypoint.sh true; owners /data/myid';
  for (const image of ['default', 'drop-in'])
    assert.equal(await inImage(script, { QUOLL_IMAGE: image }), '1000', image);
}

export async function groupAdvice() {
  for (const [data, env] of [
    ['/bitnami/zookeeper/data', { ALLOW_ANONYMOUS_LOGIN: 'yes' }],
    ['/var/lib/zookeeper/data', { ZOOKEEPER_CLIENT_PORT: '2181' }],
  ]) {
    const enter = (user) =>
      inImage(`mount --bind ${data} ${data}; ${user} ${START}`, { ...env, QUOLL_IMAGE: 'default' });
    for (const user of ['as 1001', 'chmod 777 /conf; as 1001'])
      await assert.rejects(enter(user), { code: 2, stderr: /--group-add 0/ });
    await enter('setpriv --reuid=1001 --regid=1001 --groups=0');
  }
}

/** A derived image's "ln -s" puts its link inside a directory that the image has. */
export async function misplacedLink() {
  const home = '/var/lib/zookeeper';
  for (const [link, stored, env, entry = 'quoll/snapshots'] of [
    [home, 'data', { ZOOKEEPER_CLIENT_PORT: '2181' }],
    [home, 'data', { ZOOKEEPER_CLIENT_PORT: '2181' }, 'version-2/snapshot.1'],
    [home, 'data', { ZOOKEEPER_CLIENT_PORT: '2181' }, 'version-2/log.1'],
    [home, '.', { ZOOKEEPER_CLIENT_PORT: '2181' }, '.'],
    [`${home}/data`, '.', { ZOOKEEPER_CLIENT_PORT: '2181' }],
    [`${home}/log`, '.', { ZOO_DATA_LOG_DIR: `${home}/log` }, '.'],
    [home, 'data', { ZOO_CFG_EXTRA: `dataDir=${home}/data` }],
    [home, '.', { ZOO_DATA_DIR: home }],
    ['/bitnami', 'zookeeper/data', { ZOO_DATA_DIR: '/bitnami/zookeeper/data' }],
  ]) {
    const start = (change) => {
      const script = `volume /mnt; mkdir -p /mnt/${stored}/${entry}; ${change}
        ln -s /mnt ${link}; entrypoint.sh zkServer.sh start-foreground`;
      return inImage(script, { ...env, QUOLL_IMAGE: 'default' });
    };
    await assert.rejects(start(''), { code: 2, stderr: new RegExp(`the link ${link}/mnt is`) });
    assert.equal(await start(`rm -r ${link}`), 'serve as 0');
  }
  const linked = `volume /mnt; ln -s /mnt ${home}`;
  const confluent = { ZOOKEEPER_CLIENT_PORT: '2181', QUOLL_IMAGE: 'default' };
  const besideTheData = `${linked}; volume ${home}/data; entrypoint.sh zkServer.sh start-foreground`;
  assert.equal(await inImage(besideTheData, confluent), 'serve as 0');
  const refusal = { code: 2, stderr: /the link \S+ is inside/ };
  for (const log of ['quoll', 'version-2']) {
    const script = `${linked}; volume ${home}/data; mkdir -p /mnt/log/${log}; ${START}`;
    await assert.rejects(inImage(script, confluent), refusal, log);
    const named = { ...confluent, ZOO_DATA_LOG_DIR: '/mnt/log' };
    assert.equal(
      await inImage(`${script}; grep ^dataLogDir /conf/zoo.cfg`, named),
      'dataLogDir=/mnt/log',
    );
  }
  const withoutLauncher = `${linked}; entrypoint.sh node quoll.cjs serve /conf/zoo.cfg`;
  for (const name of ['ZOO_DATA_DIR', 'ZOO_DATA_LOG_DIR']) {
    const env = { [name]: home, QUOLL_IMAGE: 'default' };
    await assert.rejects(inImage(withoutLauncher, env), refusal, name);
  }
}

export async function misplacedLinkWithoutEntryPoint() {
  const home = '/var/lib/zookeeper';
  const serve = (setUp, args) => {
    const script = `${setUp}; echo dataDir=${home}/data >/conf/zoo.cfg; cd ${home}; quoll serve ${args}`;
    return inImage(script, { QUOLL_IMAGE: 'default' });
  };
  const linked = `volume /mnt; ln -s /mnt ${home}`;
  const copied = `mkdir -p /copy/data/quoll; ln -s /copy ${home}`;
  for (const [setUp, args] of [
    [linked, '/conf/zoo.cfg'],
    [linked, '--client-port 2181 /conf/zoo.cfg'],
    [linked, `--data-dir ${home}/data`],
    [linked, '--data-dir=data'],
    [linked, `-DdataDir=${home}/data -DmaxCnxns=9`],
    [linked, `-D dataDir=${home}/data`],
    [copied, '/conf/zoo.cfg'],
    [`mkdir /mnt/data; volume /mnt/data; ln -s /mnt ${home}`, '/conf/zoo.cfg'],
    [`volume /mnt; ln -s ../../mnt ${home}`, '/conf/zoo.cfg'],
    [`volume /mnt; ln -s /mnt/missing ${home}`, '/conf/zoo.cfg'],
    [`${linked}; mkdir ${home}/data/version-2`, '/conf/zoo.cfg'],
    [`volume ${home}; mkdir -p ${home}/data /mnt/data/quoll; ln -s /mnt ${home}`, '/conf/zoo.cfg'],
    [
      `volume ${home}; mkdir -p ${home}/data/version-2 /mnt/data/quoll; ln -s /mnt ${home}`,
      '/conf/zoo.cfg',
    ],
    [`mkdir -p /var/lib/zk/data/quoll; ln -sr /var/lib/zk ${home}`, '/conf/zoo.cfg'],
    [`mkdir -p /mnt/quoll/quoll; ln -s /mnt/quoll ${home}/data`, '/conf/zoo.cfg'],
    [`mkdir -p /mnt/quoll/version-2; ln -s /mnt/quoll ${home}/data`, '/conf/zoo.cfg'],
  ])
    await assert.rejects(serve(setUp, args), { code: 2, stderr: /the link \S+ is inside/ }, args);
  for (const [setUp, args] of [
    [`rm -r ${home}; ${linked}`, '/conf/zoo.cfg'],
    [linked, '/conf/zoo.cfg --data-dir /data'],
    [`mkdir -p ${home}/1/quoll/snapshots`, `--data-dir ${home}/2`],
    [`volume /mnt; mkdir /mnt/log; rmdir ${home}/log; ln -s /mnt/log ${home}/log`, '/conf/zoo.cfg'],
    [`volume /mnt; echo 1 >/mnt/myid; ln -s /mnt/myid ${home}/data`, '/conf/zoo.cfg'],
    [`volume /mnt; ln -s /mnt/myid ${home}/data`, '/conf/zoo.cfg'],
    [`volume /mnt; mkdir -p /mnt/quoll/snapshots; ln -s /mnt/quoll ${home}/data`, '/conf/zoo.cfg'],
    [`volume ${home}; mkdir -p {${home},/mnt}/data/quoll; ln -s /mnt ${home}`, '/conf/zoo.cfg'],
    [`volume ${home}; mkdir -p {${home},/mnt}/data/version-2; ln -s /mnt ${home}`, '/conf/zoo.cfg'],
    [`ln -s /certs ${home}`, '/conf/zoo.cfg'],
    [`volume /mnt; ln -s /mnt ${home}/conf`, '/conf/zoo.cfg'],
  ])
    assert.equal(await serve(setUp, args), 'serve as 0', setUp);
}

export async function movedData() {
  const [, , block] = blocksOf('docs/migrating/from-zookeeper.md', "Replace Debian's package");
  const old = '/var/lib/zookeeper';
  const move = (log, change = '') =>
    inImage(`systemctl() { echo "$1"; }; quoll() { :; }; runuser() { as 1001 "\${@:4}"; }
      mkdir -p /etc/zookeeper/conf /{etc,var/lib}/quoll ${old}/quoll ${log || old}/quoll/log
      cd /etc/zookeeper/conf; echo 7 >myid; ln -s $PWD/myid ${old}
      printf '%s\\n' dataDir=${old} '${log && `dataLogDir = ${log} `}' >zoo.cfg
      ${change}
      ${block}
      rm -r ${old}; . /etc/quoll/zoo.cfg
      cat $dataDir/myid; owners \${dataLogDir:-$dataDir}/quoll/log`);
  for (const log of ['', `${old}/`, `${old}/log`, `${old}-log`, '/var/log/zookeeper', '/srv/log'])
    assert.equal(await move(log), 'stop\nenable\n7\n1000', log);
  await assert.rejects(move('/srv/log', 'rm -r /srv/log'), { stdout: 'Check dataLogDir\n' });
  await assert.rejects(move('', 'chmod 600 myid'), { stdout: '', stderr: /Permission denied/ });
}

export async function takenOverList() {
  const unit = readFileSync(deployPath('systemd/quoll.service'), 'utf8').replaceAll('\\\n', '');
  const command = /^ExecStartPre=-\+(.*)/m.exec(unit)[1].replaceAll('$$', '$');
  for (const line of ['dataDir=/mnt', 'dataDir=/mnt\r', '\tdataDir : /mnt ']) {
    const script = `mkdir -p /run /etc/zookeeper/conf /mnt/quoll/seed
      echo '${line}' >/etc/zookeeper/conf/zoo.cfg; ${command}; cat /run/quoll-taken-over`;
    assert.equal(await inImage(script), '/mnt', JSON.stringify(line));
  }
}
