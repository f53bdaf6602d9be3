import { rmSync, writeFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { newDirectory } from '../../test/kit/running-server.test-helper.ts';
import { guardedError } from '../common/subtree/guard.ts';
import { connect, digestAcl } from '../entry/client.ts';
import { startServer } from '../entry/testing.ts';
import type { CommandContext } from './command.ts';
import { fullName, leafCommands } from './defaults/options.ts';
import { createProgram, runZnodeCommandLine } from './program.ts';
import { joinWords, splitWords } from './shell/syntax.ts';
import { runWithStdio } from './stdio.test-helper.ts';
import { Kept } from './terminal.test-helper.ts';
import { ZNODE_COMMAND_NAMES } from './znode-command-line.ts';

const server = await startServer();
const zk = await connect(server.connectString);
const directory = newDirectory();
const commands = leafCommands(createProgram({ terminal: {} } as CommandContext));
const quoll = (name: string, args: string[], input = '') =>
  runWithStdio([name, '--server', server.connectString, ...args], { input });

afterEach(() => void vi.unstubAllEnvs());
afterAll(async () => {
  await zk.close();
  await server.close();
  rmSync(directory, { recursive: true });
});

describe('printed commands', () => {
  it('quote the path of a guard', () => {
    expect(guardedError({ path: '/a;touch x', label: 'cp' }).message).toContain(
      `"quoll undo --release '/a;touch x'"`,
    );
  });

  it("use the shell's own quotes inside it", () => {
    const words = ['rm', '/a b', "/it's here", '/a"b\'c', '/$a', ''];
    expect(splitWords(joinWords(words))).toEqual(words);
    expect(joinWords(['rm', '/a\'b" c'])).toBe('rm PATH');
  });
});

describe('text that is not UTF-8', () => {
  const GARBLED = 'gr\uFFFDn';

  it('is refused in an argument of every command, and not repeated', async () => {
    vi.stubEnv('QUOLL_SERVER', server.connectString);
    expect(commands.length).toBeGreaterThan(50);
    for (const command of commands) {
      const { code, err } = await runWithStdio([...fullName(command).split(' '), GARBLED]);
      expect([code, err]).toEqual([2, expect.stringMatching(/not UTF-8.*standard input/)]);
      expect(err).not.toContain(GARBLED);
    }
    for (const name of ZNODE_COMMAND_NAMES) {
      const kept = new Kept();
      const args = [name, '--server', server.connectString, GARBLED];
      expect(await runZnodeCommandLine(args, kept.terminal)).toBe(2);
      expect(kept.err).toContain('argument 4 is not UTF-8');
    }
  });

  it.each([
    [{ QUOLL_AUTH: `digest:app:${GARBLED}` }],
    [{ QUOLL_SASL_USER: 'app', QUOLL_SASL_PASSWORD: GARBLED }],
  ])('is refused in %j', async (variables) => {
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    const { code, err } = await quoll('ls', ['/']);
    expect([code, err]).toEqual([2, expect.stringMatching(/QUOLL_\w+ is not UTF-8/)]);
  });

  it("is refused on the shell's terminal", async () => {
    vi.stubEnv('QUOLL_HISTORY', '');
    const input = Object.assign(new PassThrough(), { isTTY: true, setRawMode: () => {} });
    input.write(Buffer.from('create /typed café\rquit\r', 'latin1'));
    const args = ['shell', '--server', server.connectString];
    expect((await runWithStdio(args, { input, isTTY: true })).err).toContain('is not UTF-8');
    expect(await zk.exists('/typed')).toBeNull();
  });

  it('still logs in from a script, if an earlier version has made an ACL of it', async () => {
    await zk.create('/garbled', 'kept', { acl: digestAcl({ user: 'app', password: GARBLED }) });
    const script = `addauth digest app:${GARBLED}\nacl /garbled --set digest:app:grün:cdrwa\n`;
    expect((await quoll('shell', [], script)).code).toBe(0);
    expect((await quoll('get', ['/garbled', '--auth', 'digest:app:grün'])).out).toBe('kept');
  });
});

describe('a password', () => {
  let count = 0;
  const opened = async (path: string) => {
    await zk.create(path, 'secret');
    return path;
  };
  /** Each gives a new znode an ACL with that entry. */
  const MAKERS: Record<string, (path: string, password: string) => Promise<{ code: number }>> = {
    create: (path, password) => quoll('create', [path, 'secret', '--acl', entry(password)]),
    set: (path, password) => quoll('set', ['-c', path, 'secret', '--acl', entry(password)]),
    acl: async (path, password) => quoll('acl', [await opened(path), '--set', entry(password)]),
    txn: (path, password) => quoll('txn', ['-'], `create ${path} secret '${entry(password)}'`),
    shell: (path, password) => quoll('shell', ['create', path, 'secret', entry(password)]),
    'tenants digest': async (path, password) => {
      const { code, out } = await runWithStdio(['tenants', 'digest', 'app'], { input: password });
      if (code !== 0) return { code };
      return quoll('create', [path, 'secret', '--acl', `${out.trim()}:cdrwa`]);
    },
  };
  const entry = (password: string) => `digest:app:${password}:cdrwa`;

  async function readWithEachLogin(path: string, password: string): Promise<boolean[]> {
    writeFileSync(`${directory}/auth`, `digest:app:${password}\n`);
    const results = [
      await quoll('get', [path, '--auth', `digest:app:${password}`]),
      await quoll('get', [path, '--auth-file', `${directory}/auth`]),
      await quoll('shell', [], `addauth digest 'app:${password}'\nget ${path}`),
    ];
    return results.map(({ out }) => out.includes('secret'));
  }

  it('can be made only by the commands that this test knows', () => {
    const hashing = commands.filter(({ options }) =>
      options.some((o) => o.long === '--digest-alg'),
    );
    expect([...hashing.map(fullName), 'shell'].sort()).toEqual(Object.keys(MAKERS).sort());
  });

  describe.each(Object.entries(MAKERS))('from %s', (name, make) => {
    it.each(['grün 😀', ' a\tb', 'a:b', '#a"b\\'])('%j logs in everywhere', async (password) => {
      const path = `/made-${++count}`;
      expect((await make(path, password)).code).toBe(0);
      expect(await readWithEachLogin(path, password)).toEqual([true, true, true]);
    });

    it.each(['pw ', 'pw\t', 'pw\u00a0', 'a\nb', 'a\rb', 'a\x1a', 'a\uFEFFb', 'a\0b'])(
      '%j is refused',
      async (password) => {
        expect((await make(`/made-${++count}`, password)).code).not.toBe(0);
      },
    );

    // As in zkCli, the shell keeps the hashes of an ensemble that has another digestAlg.
    it
      .skipIf(name === 'shell')
      .each([
        Buffer.alloc(16, 'secret').toString('base64'),
        Buffer.alloc(32, 'secret').toString('base64'),
        Buffer.alloc(32, 'secret').toString('hex'),
      ])('%j, which looks like a hash, logs in or is refused', async (password) => {
      const path = `/made-${++count}`;
      const { code } = await make(path, password);
      if (name !== 'tenants digest') return expect(code).toBe(2);
      expect(await readWithEachLogin(path, password)).toEqual([true, true, true]);
    });

    it('is not cut at a comma', async () => {
      const path = `/made-${++count}`;
      await make(path, 'a:r,b');
      const acl = await zk.getACL(path).catch(() => null);
      const isOpen = acl?.acl[0]?.scheme === 'world';
      expect(isOpen || !(await readWithEachLogin(path, 'a')).includes(true)).toBe(true);
    });

    it('is hashed with QUOLL_DIGEST_ALG', async () => {
      vi.stubEnv('QUOLL_DIGEST_ALG', 'SHA-256');
      const path = `/made-${++count}`;
      expect((await make(path, 'pw')).code).toBe(0);
      // This server hashes with SHA-1.
      expect(await readWithEachLogin(path, 'pw')).toEqual([false, false, false]);
    });
  });

  it('that is refused now still logs in, and can be revoked', async () => {
    const acl = ['old ', 'new'].flatMap((password) => digestAcl({ user: 'app', password }));
    await zk.create('/old', 'secret', { acl });
    const login = ['/old', '--auth', 'digest:app:old '];
    expect((await quoll('acl', [...login, '--remove', entry('old ')])).code).toBe(0);
    expect((await quoll('get', login)).code).toBe(1);
  });
});
