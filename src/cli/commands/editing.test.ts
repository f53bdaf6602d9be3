import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { newDirectory } from '../../../test/kit/running-server.test-helper.ts';
import { build, contents } from '../../../test/kit/subtree.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { expectMode, skipOnWindows, splitWords } from '../../common/base/platform.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const [server, other] = await Promise.all([startServer(), startServer()]);
const zk = await connect(server.connectString);
const directory = newDirectory();
const quoll = (line: string, input: string | Buffer = '') => {
  const [name = '', ...rest] = splitWords(line);
  return runWithStdio([name, '--server', server.connectString, ...rest], { input });
};
const failure = (code: number, text: string) => ({ code, err: expect.stringContaining(text) });
const text = async (path: string) => `${Buffer.from((await zk.getData(path)).data ?? [])}`;
const DATA = { '': 'root', '/a': 'x=1\ny=2\n', '/b': '3' };
await build(zk, '/app', DATA);

afterEach(() => vi.unstubAllEnvs());
afterAll(async () => {
  await zk.close();
  await Promise.all([server.close(), other.close()]);
  rmSync(directory, { recursive: true, force: true });
});

describe('cp, mv, dump, load and diff', () => {
  it('lists the changes of a dry run, and makes none', async () => {
    expect((await quoll('mv /app /dry -n')).out).toBe(
      'create /dry\ncreate /dry/a\ncreate /dry/b\ndry run: 3 znodes created, 3 deleted from the source\n',
    );
    expect((await quoll('rm -rn /app')).out).toBe('would delete 3 znodes (0 ephemeral)\n');
    expect([await contents(zk, '/app'), await contents(zk, '/dry')]).toEqual([DATA, {}]);
  });

  it('gives the second ensemble only its own credentials', async () => {
    await quoll('create /private secret --acl digest:old:one:cdrwa');
    const there = `${other.connectString}/private`;
    await quoll(`cp /private ${there} --auth digest:old:one`);
    const diff = (option: string) =>
      quoll(`diff /private ${there} --auth digest:old:one ${option}`);
    expect(await diff('--to-auth digest:old:one')).toMatchObject({ code: 0, out: '' });
    expect(await diff('--to-auth digest:new:two')).toMatchObject(failure(2, 'policy denies it'));
    expect(await diff('--to-plain')).toMatchObject(failure(2, 'policy denies it'));
  });

  it('logs in to only one of two ensembles, and names the option for the other', async () => {
    vi.stubEnv('QUOLL_AUTH', 'digest:home:pw');
    await quoll('create /home secret --acl auth::cdrwa');
    const there = `${other.connectString}/home`;
    expect((await quoll(`cp /home ${there}`)).code).toBe(0);
    expect(await quoll(`diff /home ${there}`)).toMatchObject(failure(2, 'its own with --to-auth'));
    for (const option of ['', ' --to-auth digest:home:pw'])
      expect(await quoll(`diff ${there} /home${option}`)).toMatchObject(
        failure(2, 'its own with --auth'),
      );
    const both = '--auth digest:home:pw --to-auth digest:home:pw';
    expect((await quoll(`diff ${there} /home ${both}`)).code).toBe(0);
    expect((await quoll(`diff /home ${server.connectString}/home`)).code).toBe(0);
  });

  it('dumps counters and versions, except with --plain', async () => {
    await zk.createRecursive('/ids');
    await zk.delete(await zk.create('/ids/n-', '', { sequential: true }));
    await zk.setData('/ids', '');
    await quoll('load - /ids2', (await quoll('dump /ids')).out);
    expect(await zk.create('/ids2/n-', '', { sequential: true })).toBe('/ids2/n-0000000001');
    expect((await zk.exists('/ids2'))?.version).toBe(1);
    expect(JSON.parse((await quoll('dump /ids --plain')).out)).toMatchObject({ version: 1 });
  });

  it('refuses a move onto itself through a chroot', async () => {
    const line = `mv / ${server.connectString}/app --merge --server ${server.connectString}/app`;
    expect(await quoll(line)).toMatchObject(failure(1, 'overlap'));
    expect(await contents(zk, '/app')).toEqual(DATA);
  });

  it('dumps to a private file, loads it and shows differences', async () => {
    const file = `${directory}/app.json`;
    await quoll(`dump /app ${file}`);
    expectMode(file, 0o600);
    expect((await quoll(`dump /none ${file}`)).code).toBe(1);
    expect((await quoll('load - /loaded', readFileSync(file))).out).toBe('3 znodes created\n');
    expect(await quoll(`diff file:${file} /loaded`)).toMatchObject({ code: 0, out: '' });
    await zk
      .multi()
      .setData('/loaded/a', 'x=1\ny=3\n')
      .delete('/loaded/b')
      .create('/loaded/c')
      .commit();
    await quoll('acl /loaded --remove world:anyone:w');
    expect(await quoll(`diff file:${file} /loaded`)).toMatchObject({
      code: 1,
      out: '~ / (acl)\n    -acl world:anyone:cdrwa\n    +acl world:anyone:cdra\n~ /a (data)\n     x=1\n    -y=2\n    +y=3\n- /b\n+ /c\n',
    });
    expect(await quoll(`diff ${file} /app`)).toMatchObject(failure(2, `write file:${file}`));
  });

  it('loads a large file with a byte order mark and CRLF, and names one in Latin-1', async () => {
    const file = `${directory}/large.json`;
    const value = 'é'.repeat(40_000);
    const znodes = ['', '/a', '/b', '/c'].map((name) => ({ path: `/large${name}`, text: value }));
    const dump = { format: 'quoll-subtree', version: 1, root: '/large', znodes };
    const json = JSON.stringify(dump, null, 2).replaceAll('\n', '\r\n');
    writeFileSync(file, json, 'latin1');
    const refusal = 'large.json: line 8: the file is not UTF-8; save it as UTF-8';
    expect(await quoll(`load ${file}`)).toMatchObject(failure(2, refusal));
    writeFileSync(file, `\ufeff${json}`);
    expect(await quoll(`load ${file}`)).toMatchObject({ code: 0, out: '4 znodes created\n' });
    expect(await text('/large/c')).toBe(value);
  });

  it('says that a dump is compressed', async () => {
    const packed = gzipSync((await quoll('dump /app')).out);
    expect(await quoll('load - /bad', packed)).toMatchObject(failure(2, 'is compressed'));
  });

  it('writes nothing from a dump that is cut off or has a plain password', async () => {
    const { out } = await quoll('dump /app');
    expect(await quoll('load - /bad', out.slice(0, -4))).toMatchObject(failure(2, 'incomplete'));
    const withPassword = out.replace(/world:anyone(?!.*world)/s, 'digest:user:password');
    expect(await quoll('load - /bad', withPassword)).toMatchObject(failure(1, 'locked out'));
    expect(await zk.exists('/bad')).toBeNull();
  });

  it('moves nothing if it may not delete the source', async () => {
    await build(zk, '/held/x', DATA);
    await quoll('acl /held --remove world:anyone:d');
    expect(await quoll('mv /held/x /freed')).toMatchObject(failure(1, 'nothing was moved'));
    expect(await zk.exists('/freed')).toBeNull();
  });
});

describe('digest ACLs', () => {
  it.each([
    ['create /d1 data --acl digest:user:pa:ss:r', '/d1', ''],
    ['set -c /d2 data --acl digest:user:pa:ss:r', '/d2', ''],
    ['txn -', '/d3', 'create /d3 data digest:user:pa:ss:r'],
    ['shell create /d4 data digest:user:pa:ss:r', '/d4', ''],
  ])('%s hashes the password', async (line, path, input) => {
    expect((await quoll(line, input)).code).toBe(0);
    expect((await quoll(`get ${path}`)).code).toBe(1);
    expect((await quoll(`get ${path} --auth digest:user:pa:ss`)).out).toBe('data');
  });

  it("keeps a hash of another algorithm beside the user's usable one, with a warning", async () => {
    const entries = [32, 20].map((n) => `digest:user:${Buffer.alloc(n).toString('base64')}:r`);
    const acl = `${entries},world:anyone:a`;
    expect(await quoll(`create /d5 x --acl ${acl}`)).toMatchObject(failure(0, '--digest-alg'));
    expect((await quoll('acl /d5')).out).toBe(`${acl}\n`);
  });

  const generated = Buffer.alloc(32, 'secret').toString('base64');

  it.each([
    ['shell create /d6 x', 'is kept'],
    ['shell setAcl /d6', 'is kept'],
    ['create /d7 x --digest-alg SHA1 --acl', 'is hashed as a password'],
  ])('%s warns of an ambiguous id', async (command, outcome) => {
    const result = await quoll(`${command} digest:user:${generated}:r,world:anyone:a`);
    expect(result).toMatchObject(failure(0, `the digest id of user ${outcome}`));
    expect(result.err).not.toContain(generated);
  });

  it('removes an ambiguous id without a warning', async () => {
    await quoll(`shell create /d8 x digest:user:${generated}:r,world:anyone:a`);
    expect(await quoll(`acl /d8 --remove digest:user:${generated}:r`)).toMatchObject({
      code: 0,
      err: '',
    });
    expect((await quoll('acl /d8')).out).toBe('world:anyone:a\n');
  });

  it.each(['digest:QQQ:r', 'digest:QQQ', 'digest:user:QQQ', 'digest:user:a,QQQ:r'])(
    'repeats no secret of %s',
    async (acl) => {
      for (const command of ['shell create /d9 x', 'create /d9 x --acl']) {
        const { code, out, err } = await quoll(`${command} ${acl}`);
        expect(code).not.toBe(0);
        expect(out + err).not.toContain('Q');
      }
    },
  );
});

it('set --create creates missing parents, and keeps the ACL of an existing znode', async () => {
  expect(JSON.parse((await quoll('set -c /s/t/u 1 --json')).out).stat.version).toBe(0);
  await quoll('set -c /s/t/u 2 --acl world:anyone:r');
  expect([await text('/s/t/u'), (await quoll('acl /s/t/u')).out]).toEqual([
    '2',
    'world:anyone:cdrwa\n',
  ]);
});

describe('txn', () => {
  it('applies a file from a Windows editor, with data files beside it', async () => {
    writeFileSync(`${directory}/value`, 'from\r\na file');
    const lines = ['# first', 'create /t "-é b" ', 'create -sb /t/n- AP8=', 'set -f -v 0 /t value'];
    writeFileSync(`${directory}/a.txn`, `\ufeff${lines.join('\r\n')}`);
    expect((await quoll(`txn ${directory}/a.txn -n`)).out).toContain('3 operations would succeed');
    expect(await zk.exists('/t')).toBeNull();
    expect((await quoll(`txn ${directory}/a.txn`)).out).toContain('create /t/n-0000000000\n');
    expect(await text('/t')).toBe('from\r\na file');
    expect([...(await zk.getData('/t/n-0000000000')).data]).toEqual([0, 0xff]);
  });

  it.each([
    ['check /app 7', 1, 'line 2: cannot check /app: the znode has another version'],
    ['set /app hello world', 2, 'line 2: expected set'],
    ['create /x hello world', 2, 'line 2: world does not have the form'],
    ['set /app "hello', 2, 'line 2: a quote must be closed'],
    ['set /app “hello”', 2, 'line 2: use straight quotes'],
    ['delete /app/a /app/b', 2, 'line 2: "/app/b" is not a version'],
    ['set -b /app !!', 2, 'line 2: the data is not valid base64'],
    ['constructor /app', 2, 'line 2: "constructor" is not check'],
  ])('applies nothing because of %s', async (line, code, message) => {
    for (const command of ['txn -', 'txn - --dry-run']) {
      expect(await quoll(command, `create /never\n${line}`)).toMatchObject(failure(code, message));
    }
    expect(await zk.exists('/never')).toBeNull();
  });
});

describe('edit', () => {
  beforeEach((context) => skipOnWindows(context, 'sh, which stands in for the editor'));
  let count = 0;
  const edit = async (data: string, saved: string | Buffer, ending = 'true') => {
    const path = await zk.create(`/edit${++count}`, data);
    writeFileSync(`${directory}/saved`, saved);
    vi.stubEnv('VISUAL', `sh -c 'cp "${directory}/saved" "$0"; ${ending}'`);
    return { path, result: quoll(`edit ${path}`) };
  };
  const takeDraft = (err: string, encoding: BufferEncoding = 'utf8') => {
    const file = /your text is in (.+?),/.exec(err)?.[1] ?? '';
    const draft = readFileSync(file, encoding);
    rmSync(dirname(file), { recursive: true });
    return draft;
  };

  it.each([
    ['1', '2\n', '2'],
    ['a\nb\n', '\ufeffa\r\nc\r\n', 'a\nc\n'],
    ['a\r\nb', '\ufeffa\r\nc\n', 'a\r\nc'],
    ['a\r\nb\n', 'a\r\nc\n', 'a\r\nc\n'],
    ['\ufeffa\n', '\ufeffb\r\n', '\ufeffb\n'],
  ])('keeps the line ends of %j', async (data, saved, expected) => {
    const { path, result } = await edit(data, saved);
    expect((await result).out).toBe(`saved ${path} as version 1\n`);
    expect(await text(path)).toBe(expected);
  });

  it.each(['latin1', 'utf16le'] as const)('keeps a draft in %s as it is', async (encoding) => {
    const { path, result } = await edit('a', Buffer.from('é\r\n', encoding));
    expect(await result).toMatchObject(failure(1, 'save it as UTF-8'));
    expect([await text(path), takeDraft((await result).err, encoding)]).toEqual(['a', 'é\r\n']);
  });

  it.each([
    ['{"a": 1}', 'true', 'no longer JSON'],
    ['text', 'false', 'the editor failed'],
  ])('keeps the draft if it cannot save %s', async (data, ending, message) => {
    const { path, result } = await edit(data, '{"a": 2', ending);
    expect(await result).toMatchObject(failure(1, message));
    expect([await text(path), takeDraft((await result).err)]).toEqual([data, '{"a": 2']);
  });

  it.each([
    ['sets', (path) => zk.setData(path, 'theirs')],
    ['replaces', (path) => zk.multi().delete(path).create(path, 'theirs').commit()],
  ])('keeps both texts if another client %s the znode', async (name, race) => {
    const gate = `${directory}/${name}`;
    const wait = `touch "${gate}"; while [ -e "${gate}" ]; do sleep 0.02; done`;
    const { path, result } = await edit('old', 'mine', wait);
    await until(() => existsSync(gate), 30_000);
    await race(path);
    rmSync(gate);
    const { code, out, err } = await result;
    expect([code, out]).toEqual([1, 'the other client changed:\n-old\n+theirs\n']);
    expect([await text(path), takeDraft(err)]).toEqual(['theirs', 'mine']);
  });
});

it.each([
  'acl /app --add digest:bob:hunter2:rx',
  'create /new --acl digest:bob:hunter2',
  'acl /app --ad=digest:bob:hunter2:r',
])('prints no password for: %s', async (line) => {
  const result = await quoll(line);
  expect(result).toMatchObject(failure(2, 'digest:bob:***'));
  expect(JSON.stringify(result)).not.toContain('hunter2');
});

it('lock releases the lock whether or not the command runs', async (context) => {
  skipOnWindows(context, 'the programs true and false');
  expect((await quoll('lock /lock -- false')).code).toBe(1);
  expect(await quoll(`lock /lock -- ${directory}/none`)).toMatchObject(failure(127, 'not found'));
  expect((await quoll('lock /lock --timeout 0 -- true')).code).toBe(0);
});

it('bench measures four phases, and leaves nothing', async () => {
  const { results } = JSON.parse((await quoll('bench /app --seconds 1 --json')).out);
  expect(results.map((one) => [one.operation, one.inFlight, one.requests > 0]).join(' ')).toBe(
    'write,1,true read,1,true write,64,true read,64,true',
  );
  expect(await contents(zk, '/app')).toEqual(DATA);
});

describe('the shell', () => {
  it('runs one-shot commands with the credentials of its session', async () => {
    const script = 'addauth digest me:pw\ncreate /mine x auth::cdrwa\nmv /mine /ours\nget /ours';
    expect(await quoll('shell', script)).toMatchObject({
      code: 0,
      out: expect.stringMatching(/\nx\n$/),
    });
  });

  it('does not let a command read the rest of the script', async () => {
    const { err } = await quoll('shell', 'txn -\nset -c /after/txn done');
    expect([err, await text('/after/txn')]).toEqual([
      expect.stringContaining('name a file'),
      'done',
    ]);
  });

  it.each([
    [
      'set /app/b 3 more words',
      'warning: set ignores "more words"; put an argument with spaces in quotes\n',
    ],
    ['addauth digest me:pass phrase', expect.not.stringContaining('phrase')],
    ['set /app/b 3 digest:me:phrase:r', expect.not.stringContaining('phrase')],
    ['get /app/b watch', ''],
  ])('warns about the words that it drops from %s', async (line, err) => {
    expect(await quoll('shell', line)).toMatchObject({ code: 0, err });
  });
});

describe('completion', () => {
  const complete = async (shell: string, line: string, word = '') => {
    vi.stubEnv('QUOLL_SERVER', server.connectString);
    return (await runWithStdio(['completion', '--', shell, line, word])).out.trimEnd().split('\n');
  };

  it.each([
    ['quoll dum', 'dum', ['words', 'dump']],
    ['quoll cp --dry', '--dry', ['words', '--dry-run']],
    ['quoll cp -n /app /ap', '/ap', ['words', '/app', '/app/']],
    ['quoll get --server 127.0.0.1:x /a', '/a', ['words']],
    ['quoll dump /app ', '', ['files']],
    ['quoll completion f', 'f', ['words', 'fish']],
  ])('completes "%s"', async (line, word, expected) => {
    expect(await complete('bash', line, word)).toEqual(expected);
  });

  it('quotes a name that a shell would expand', async () => {
    await zk.createRecursive('/names/a:$(b) `c`');
    expect(await complete('bash', 'quoll get /names/a:', '')).toEqual([
      'words',
      '\\$\\(b\\)\\ \\`c\\`',
    ]);
  });
});

it('acl asks on a terminal before it leaves no one with the admin permission', async () => {
  await zk.create('/locked');
  const remove = (answer: string) =>
    runWithStdio(
      ['acl', '/locked', '--remove', 'world:anyone:a', '--server', server.connectString],
      {
        input: Object.assign(Readable.from([answer]), { isTTY: true }),
      },
    );
  expect(await remove('no\n')).toMatchObject(failure(1, 'no one would keep the admin permission'));
  expect((await zk.getACL('/locked')).acl[0]?.perms).toBe(31);
  expect(await remove('yes\n')).toMatchObject({ code: 0 });
  expect((await zk.getACL('/locked')).acl[0]?.perms).toBe(15);
});
