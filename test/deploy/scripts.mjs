import assert from 'node:assert/strict';
import {
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { fourLetterWord, freePort } from '../lib/servers.mjs';
import { containerEnv, entrypoint } from './container.mjs';
import { deployPath, makeDirectory, quoll, run, start, until, writeFile } from './programs.mjs';

export async function variables() {
  const root = makeDirectory('with space');
  const enter = (env, ...command) => run([entrypoint, ...command], containerEnv(root, env));
  for (const [name, value] of [
    ['ZOO_MY_ID', 'one'],
    ['ZOO_MY_ID', '2147483648'],
    ['ZOO_SERVERS', 'zoo1:2888:3888'],
    ['ZOO_CFG_EXTRA', 'a=b c'],
    ['QUOLL_POD_NAME', 'pod'],
  ]) {
    await assert.rejects(enter({ [name]: value }, 'true'), { code: 2, stderr: new RegExp(name) });
    assert.deepEqual(readdirSync(root), []);
  }
  const given = [
    ['ZOO_TICK_TIME', 'tickTime', '500'],
    ['ZOO_INIT_LIMIT', 'initLimit', '7'],
    ['ZOO_SYNC_LIMIT', 'syncLimit', '4'],
    ['ZOO_AUTOPURGE_PURGEINTERVAL', 'autopurge.purgeInterval', '2'],
    ['ZOO_AUTOPURGE_SNAPRETAINCOUNT', 'autopurge.snapRetainCount', '9'],
    ['ZOO_MAX_CLIENT_CNXNS', 'maxClientCnxns', '0'],
    ['ZOO_STANDALONE_ENABLED', 'standaloneEnabled', 'false'],
    ['ZOO_ADMINSERVER_ENABLED', 'admin.enableServer', 'false'],
    ['ZOO_4LW_COMMANDS_WHITELIST', '4lw.commands.whitelist', '*'],
  ];
  const env = Object.fromEntries(given.map(([name, , value]) => [name, value]));
  await enter({ ...env, ZOO_MY_ID: '1\r', ZOO_CFG_EXTRA: 'maxCnxns=4 maxCnxns=5 \r\n' }, 'true');
  // Existing files win over the variables.
  const json = await enter({ ZOO_MY_ID: '2' }, quoll, 'config', `${root}/conf/zoo.cfg`, '--json');
  const actual = new Map(JSON.parse(json).settings.map(({ key, value }) => [key, value]));
  const lines = readFileSync(`${root}/conf/zoo.cfg`, 'utf8').split('\n');
  for (const [, key, value] of given) assert(lines.includes(`${key}=${value}`), key);
  assert.equal(actual.get('maxCnxns'), '5');
  assert.equal(actual.get('clientPort'), '2181');
  assert.equal(actual.get('dataLogDir'), `${root}/datalog`);
  assert.equal(readFileSync(`${root}/data/myid`, 'utf8'), '1\n');
}

export async function zkServer() {
  const root = makeDirectory('zk server');
  const port = await freePort();
  const config = `\ufeffdataDir = ${root}/data \r\nserver.1=127.0.0.1:${await freePort()}:${await freePort()};127.0.0.1:${port}\r\nadmin.enableServer=false\r\n`;
  writeFileSync(`${root}/zoo.cfg`, config);
  writeFileSync(`${root}/bad.cfg`, `${config}tickTime=soon`);
  writeFileSync(
    `${root}/java.env`,
    'SERVER_JVMFLAGS="-Xmx1g -Dzookeeper.4lw.commands.whitelist=ruok"',
  );
  const script = (...args) =>
    run(['zkServer.sh', '--config', root, ...args], { ZOO_LOG_DIR: root });
  const word = (name) => run([quoll, '4lw', name, '--server', `127.0.0.1:${port}`]);
  const pidFile = `${root}/data/zookeeper_server.pid`;

  await assert.rejects(script('begin'), { code: 2, stderr: /Usage/ });
  await assert.rejects(script('start', 'bad.cfg'), {
    stdout: /FAILED TO START/,
    stderr: /tickTime/,
  });
  assert.match(await script('print-cmd'), /quoll.cjs serve .*zk\\ server\/zoo.cfg/);
  mkdirSync(`${root}/data`, { recursive: true });
  writeFileSync(`${root}/target`, 'kept');
  if (process.getuid() === 0) {
    chownSync(`${root}/data`, 1_234, 1_234);
    symlinkSync(`${root}/target`, pidFile);
  }
  try {
    assert.equal(await script('start'), 'Starting zookeeper ... STARTED\n');
    assert.equal(readFileSync(`${root}/target`, 'utf8'), 'kept');
    assert.equal(statSync(pidFile).uid, statSync(`${root}/data`).uid);
    await assert.rejects(script('start'), { code: 1, stdout: /already running as process \d+/ });
    await assert.rejects(script('restart', 'bad.cfg'), { stdout: '', stderr: /tickTime/ });
    assert.match(await script('restart'), /STOPPED\n.*STARTED\n/);
    await until('it serves', async () => /Mode/.test(await fourLetterWord(port, 'srvr')));
    assert.equal(
      await script('status'),
      `Client port found: ${port}. Client address: 127.0.0.1. Client SSL: false.\nMode: standalone\n`,
    );
    assert.equal(await word('ruok'), 'imok\n');
    await assert.rejects(word('mntr'), { code: 1, stderr: /whitelist/ });
    await assert.rejects(word('status'), { code: 2 });
  } finally {
    // An invalid setting must not prevent a stop.
    await script('stop', 'bad.cfg');
  }
  await assert.rejects(script('status'), { code: 1, stdout: /probably not running/ });

  const unrelated = start('unrelated', ['sleep', '600']);
  writeFileSync(pidFile, `${unrelated.pid}`);
  await script('stop');
  assert.equal(existsSync(pidFile), false);
  assert.equal(unrelated.signalCode, null, 'a process that reuses the pid keeps running');
}

export async function interruptedCaller() {
  const root = makeDirectory('interrupted');
  const port = await freePort();
  const lines = [`clientPort=${port}`, 'clientPortAddress=127.0.0.1', 'admin.enableServer=false'];
  writeFile(`${root}/zoo.cfg`, [...lines, `dataDir=${root}/data`].join('\n'));
  const env = { ZOOCFGDIR: root, ZOO_LOG_DIR: root, QUOLL_SERVER: `127.0.0.1:${port}` };
  // Ctrl-C signals the whole process group. setsid gives the caller a group of its own.
  const caller = 'trap : INT; zkServer.sh start; "$0" wait --timeout 120; kill -INT 0';
  try {
    await run(['setsid', '--wait', 'bash', '-ec', caller, quoll], env);
    assert.match(await run([quoll, 'ls', '/'], env), /zookeeper/);
  } finally {
    await run(['zkServer.sh', 'stop'], env);
  }
}

/** A condition in java.env is either run by a shell, or refused. */
export async function conditionalLogin() {
  const root = makeDirectory("it's conditional");
  const port = await freePort();
  const config = `${root}/zoo.cfg`;
  const lines = [`clientPort=${port}`, 'clientPortAddress=127.0.0.1', 'admin.enableServer=false'];
  writeFile(config, [...lines, `dataDir=${root}/data`].join('\n'));
  writeFile(`${root}/jaas.conf`, 'Server { M required user_app="a"; };');
  const flags =
    '-Djava.security.auth.login.config=jaas.conf -Dzookeeper.sessionRequireClientSASLAuth=true';
  const script = `if [ -f "$ZOOCFGDIR/jaas.conf" ]; then\n  SERVER_JVMFLAGS="${flags}"\nfi\n`;
  writeFile(`${root}/java.env`, script);
  const inRoot = (...command) => ['env', '-C', root, ...command];
  const refused = { code: 2, stderr: /java.env:2: only a shell can tell/ };
  for (const command of ['serve', 'config', 'preflight'])
    await assert.rejects(run([quoll, command, config]), refused);

  const { stderr } = await run([quoll, 'config', config]).catch((error) => error);
  const [advised] = /set -a;.*set \+a/.exec(stderr);
  const check = `${advised}; "$0" config zoo.cfg --only-set`;
  assert.match(await run(inRoot('bash', '-c', check, quoll)), /SASLAuth +true/);

  // zkServer.sh vouches neither for another directory's script, nor for one that did not run.
  const other = makeDirectory('other');
  await assert.rejects(
    run(['zkServer.sh', '--config', other, 'start-foreground', config]),
    refused,
  );
  writeFile(`${root}/java.env`, script.replace('fi\n', ''));
  await assert.rejects(run(['zkServer.sh', '--config', root, 'start-foreground']), refused);
  writeFile(`${root}/java.env`, `\ufeffA=1\n${script}`);
  await assert.rejects(run(['zkServer.sh', '--config', root, 'start-foreground']), {
    code: 2,
    stderr: /java.env:3: only a shell can tell/,
  });

  // ZooKeeper sources the file outside any function, so that such a variable is global.
  writeFile(`${root}/java.env`, script.replace('SERVER_', 'readonly A=1; declare SERVER_'));
  const zkServer = (command) =>
    run(inRoot('zkServer.sh', '--config', root, command), { ZOO_LOG_DIR: root });
  try {
    await zkServer('start');
    await run([quoll, 'wait', '--config', config, '--timeout', '120']);
    await assert.rejects(run([quoll, 'create', '/a', '--server', `127.0.0.1:${port}`]), {
      stderr: /auth|SASL/i,
    });
  } finally {
    await zkServer('stop');
  }
}

export async function initializeAndCleanUp() {
  const root = makeDirectory('initialize me');
  const lines = `dataDir = ${root}/data \r\ndataLogDir: ${root}/log\r\nserver.1=a:1:2;3\r\nserver.2=b:1:2;3`;
  writeFileSync(`${root}/zoo.cfg`, lines);
  writeFileSync(`${root}/empty.cfg`, '');
  const initialize = (...args) => run(['zkServer-initialize.sh', ...args], { ZOOCFGDIR: root });
  const id = () => readFileSync(`${root}/data/myid`, 'utf8');
  for (const wrong of ['--myid=one', '--myid=', '--myid', '--id', `--configfile=${root}/empty.cfg`])
    await assert.rejects(initialize(wrong), { code: 2 });
  assert.deepEqual(readdirSync(root), ['empty.cfg', 'zoo.cfg']);

  assert.match(await initialize(), /myid has no id/);
  assert(existsSync(`${root}/log`));
  // As in Debian's package.
  writeFileSync(`${root}/linked-id`, '7');
  symlinkSync(`${root}/linked-id`, `${root}/data/myid`);
  await initialize('--configfile', `${root}/zoo.cfg`, '--myid', '1');
  assert.deepEqual([id(), readFileSync(`${root}/linked-id`, 'utf8')], ['1\n', '7']);

  for (const name of ['data/quoll/superblock.0', 'log/version-2/log.1']) {
    writeFile(`${root}/${name}`, 'data');
    await assert.rejects(initialize('--force', '--myid=2'), { code: 1, stderr: /from 1 to 2/ });
    assert.match(await initialize('--force', '--myid=01'), /Kept the data.*\nKept the id 1/);
    assert.match(await run(['zkCleanup.sh', `${root}/data`, '-n', '3']), /purges its own/);
    assert.equal(id(), '1\n');
    writeFileSync(`${root}/data/myid`, 'one');
    await assert.rejects(initialize('--myid=2'), { code: 1, stderr: /myid is wrong, edit it/ });
    assert.equal(id(), 'one');
    rmSync(`${root}/data/myid`);
    assert.match(await initialize('--myid=1'), /Wrote the id 1/);
    rmSync(`${root}/${name}`);
  }
  await initialize('--myid=2');
  assert.equal(id(), '2\n');
}

export async function linkedScripts() {
  const root = makeDirectory('linked');
  const port = await freePort();
  const [server, cli] = ['zkServer.sh', 'zkCli.sh'].map((name) => {
    symlinkSync(deployPath(`bin/${name}`), `${makeDirectory('linked/bin')}/${name}`);
    return `${root}/bin/${name}`;
  });
  const sharedPart = (path) => /^load_environment.*?^}/ms.exec(readFileSync(path, 'utf8'))[0];
  assert.equal(sharedPart(cli), sharedPart(server));

  const conf = `${root}/etc/zookeeper`;
  const login = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
  // The relative paths keep blanks in the clone's path out of the options.
  const inRoot = (...command) => ['env', '-C', root, ...command];
  const jaas = '-Djava.security.auth.login.config=jaas.conf';
  writeFile(
    `${root}/jaas.conf`,
    `Server { ${login} user_app="a"; }; Client { ${login} username="app" password="a"; };`,
  );
  writeFile(
    `${conf}/zoo.cfg`,
    `dataDir=data\nclientPort=${port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n`,
  );
  writeFile(`${conf}/java.env`, `SERVER_JVMFLAGS=${jaas}`);
  writeFile(
    `${root}/bin/zkEnv.sh`,
    `set -u; echo noise; PATH=/none; type -p java || exit 1; ZOOCFG=/none
    SERVER_JVMFLAGS=-Dzookeeper.sessionRequireClientSASLAuth=true
    is_cygwin() { return 1; }; is_cygwin && CLASSPATH=other`,
  );
  writeFile(`${root}/old/version-2/snapshot.0`, 'never read');
  const takeOver = `dataDir=old\nquoll.takeOver=true\n`;
  writeFile(`${conf}/old.cfg`, readFileSync(`${conf}/zoo.cfg`, 'utf8') + takeOver);
  await assert.rejects(run(inRoot('sh', server, 'start-foreground', 'old.cfg')), {
    stderr: /left unfenced: only zkEnv.sh sets sessionRequireClientSASLAuth/,
  });
  const zkEnv = readFileSync(`${root}/bin/zkEnv.sh`, 'utf8');
  for (const end of ['exit 0', 'set -u; : $NOT_SET', 'exec true', '[ -x /no/java ] || return']) {
    writeFile(`${root}/bin/zkEnv.sh`, `${end}\n${zkEnv}`);
    await assert.rejects(run(inRoot('sh', server, 'start-foreground', 'old.cfg')), {
      stderr: /left unfenced: .*zkEnv.sh exits early/,
    });
  }
  writeFile(`${root}/bin/zkEnv.sh`, zkEnv);
  writeFile(`${conf}/environment`, 'JAVA_OPTS=-Dzookeeper.sessionRequireClientSASLAuth=true');
  start('linked', inRoot('sh', server, 'start-foreground'));
  await until('it serves', () => run(inRoot('sh', server, 'status')).catch(() => false));
  assert.match(await run(inRoot('bash', '--posix', server, 'status')), /^Client port.*\nMode: /);

  const list = (args, env) =>
    run(inRoot('sh', cli, ...args, '-server', `127.0.0.1:${port}`, 'ls', '/'), env);
  await assert.rejects(list([]), { code: 1 }, 'the server requires SASL');
  assert.match(await list([], { JVMFLAGS: jaas }), /\[zookeeper\]/);
  writeFile(`${root}/other/zookeeper-env.sh`, `CLIENT_JVMFLAGS=${jaas}`);
  assert.match(await list(['--config', `${root}/other`]), /\[zookeeper\]/);
}

export async function staleEnvironment() {
  const root = makeDirectory('stale');
  const port = await freePort();
  const script = `${makeDirectory('stale/bin')}/zkServer.sh`;
  symlinkSync(deployPath('bin/zkServer.sh'), script);
  const zkServer = (command, env) => run(['env', '-C', root, script, command], env);
  const lines = [`clientPort=${port}`, 'clientPortAddress=127.0.0.1', 'admin.enableServer=false'];
  writeFile(`${root}/conf/zoo.cfg`, [...lines, 'dataDir=data'].join('\n'));
  const stale = `JVMFLAGS="-Dzookeeper.4lw.commands.whitelist=srvr -Dzookeeper.client.secure=true
    -Dzookeeper.sessionRequireClientSASLAuth=true -Djava.security.auth.login.config=removed"`;
  writeFile(`${root}/bin/zkEnv.sh`, `ZOOPIDFILE=other.pid; ZOO_LOG_DIR=/proc/removed; ${stale}`);
  try {
    await assert.rejects(zkServer('status'), { code: 1 });
    await zkServer('start', { SERVER_JVMFLAGS: '-Dzookeeper.4lw.commands.whitelist=*' });
    assert(existsSync(`${root}/other.pid`));
    await until('it serves', () => zkServer('status').catch(() => false));
    assert.equal(await fourLetterWord(port, 'ruok'), 'imok');
    symlinkSync(deployPath('bin/zkCli.sh'), `${root}/bin/zkCli.sh`);
    const list = [`${root}/bin/zkCli.sh`, '-server', `127.0.0.1:${port}`, 'ls', '/'];
    assert.match(await run(list), /\[zookeeper\]/);
  } finally {
    await zkServer('stop');
  }
}

export async function tlsScripts() {
  const root = makeDirectory('tls');
  const port = await freePort();
  const inRoot = (...command) => ['env', '-C', root, ...command];
  await run([quoll, 'certs', '--dir', root, '--host', 'other.example', '--client', 'ops']);
  const stores = (name) => ['ssl.trustStore.location=ca.pem', `ssl.keyStore.location=${name}.pem`];
  const lines = [`secureClientPort=${port}`, 'secureClientPortAddress=127.0.0.1', 'dataDir=data'];
  writeFile(
    `${root}/zoo.cfg`,
    [...lines, 'admin.enableServer=false', ...stores('server-1')].join('\n'),
  );
  start('tls', inRoot(quoll, 'serve', 'zoo.cfg'));
  const client = ['client.secure=true', ...stores('client-ops')];
  const anyName = [...client, 'ssl.hostnameVerification=false'];
  const script = (settings, ...command) =>
    run(inRoot(...command), {
      ZOOCFGDIR: root,
      CLIENT_JVMFLAGS: settings.map((setting) => `-Dzookeeper.${setting}`).join(' '),
    });
  const status = (settings) => script(settings, 'zkServer.sh', 'status');
  await until('it serves', () => status(anyName).catch(() => false));
  await assert.rejects(status(client), { code: 1, stderr: /does not match/ });
  await run(inRoot('zkServer.sh', 'status'), {
    ZOOCFGDIR: root,
    QUOLL_TLS_CA: 'ca.pem',
    QUOLL_TLS_CERT: 'client-ops.pem',
    QUOLL_TLS_SERVER_NAME: 'other.example',
    JVMFLAGS: '-Djavax.net.ssl.trustStore=removed.jks',
    JAVA_TOOL_OPTIONS: '-Dzookeeper.ssl.keyStore.location=removed.jks',
  });
  const untrusted = anyName.filter((setting) => !setting.includes('trustStore'));
  await assert.rejects(status(untrusted), { code: 1, stderr: /certificate/ });
  const server = `127.0.0.1:${port}`;
  assert.match(await script(anyName, 'zkCli.sh', '-server', server, 'whoami'), /CN=ops/);
  writeFile(`${root}/kafka.properties`, anyName.map((line) => `zookeeper.${line}\n`).join(''));
  const shell = [deployPath('docker/zookeeper-shell.sh'), server, '-zk-tls-config-file'];
  assert.match(await script([], ...shell, 'kafka.properties', 'whoami'), /CN=ops/);
}
