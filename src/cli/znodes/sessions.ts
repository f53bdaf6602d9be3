import type { Client } from '../../client/client.ts';
import { parseConnectString } from '../../client/connect-string.ts';
import { AuthFailedError } from '../../client/errors.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { JUTE_MAXBUFFER_DEFAULT } from '../../common/base/limits.ts';
import type { SubtreeLocation, TreeClient } from '../../common/subtree/tree.ts';
import type { SessionList } from '../../server/admin/activity/report.ts';
import { knownSessions } from '../connection/known-sessions.ts';
import type { Logins, Side } from '../connection/logins.ts';
import type { ConnectionArguments } from '../connection/options.ts';
import { REPLY_BYTES_MAX } from '../connection/servers.ts';
import { loadTarget } from '../connection/target.ts';
import { localAccessOf } from '../defaults/local-server.ts';
import { InvocationError } from '../exit-code.ts';
import type { Terminal } from '../terminal.ts';
import { clientTree } from './client-tree.ts';

export interface SessionArguments extends ConnectionArguments {
  /** Absent in the shell. */
  readonly server?: string;
  readonly maxRequestBytes?: number;
  readonly sessionTimeout?: number;
  /** The data directory of `server`, if that runs on this machine. */
  readonly tokenDir?: string;
}

/** A znode as an argument names it: `/path` on `--server`, or `host:port/path`. */
export interface Location {
  readonly servers: string | undefined;
  readonly path: string;
}

/** Null for other text, such as a file name. The port tells a host from a directory. */
export function parseLocation(text: string): Location | null {
  const [, servers, path] = /^([^/]*:\d+)?(\/.*)$/s.exec(text) ?? [];
  if (path === undefined) return null;
  try {
    if (servers !== undefined) parseConnectString(servers);
  } catch (error) {
    throw new InvocationError(errorOf(error).message);
  }
  return { servers, path };
}

export function requireLocation(text: string): Location {
  const location = parseLocation(text);
  if (location !== null) return location;
  throw new InvocationError(`"${text}" is not a znode; write /path or host:port/path`);
}

interface Session {
  readonly zk: Client;
  readonly tree: TreeClient;
}

/** The sessions of one command: one for each ensemble and set of credentials. */
export class CommandSessions {
  private readonly args: SessionArguments;
  private readonly borrowed: Client | undefined;
  private readonly terminal: Terminal;
  private readonly logins: Logins;
  private readonly opened = new Map<string, Session>();

  constructor(
    args: SessionArguments,
    borrowed: Client | undefined,
    terminal: Terminal,
    logins: Logins,
  ) {
    this.logins = logins;
    this.terminal = terminal;
    this.args = args;
    this.borrowed = borrowed;
  }

  /** Whether the command runs in the shell. */
  get isBorrowed(): boolean {
    return this.borrowed !== undefined;
  }

  async client(): Promise<Client> {
    return (await this.open(undefined, 'source')).zk;
  }

  /**
   * Runs `use` in a separate session with the local-access token, if this user can read one. Each
   * start of the server replaces the token. If it is rejected, `use` runs again without it.
   */
  async withLocalAccess<T>(use: (zk: Client) => Promise<T>): Promise<T> {
    const { args } = this;
    const access = args.tokenDir === undefined ? null : localAccessOf(args.tokenDir);
    if (access !== null) {
      const separate = new CommandSessions(args, undefined, this.terminal, this.logins);
      try {
        const zk = await separate.client();
        await zk.addAuth('local', access.token);
        return await use(zk);
      } catch (error) {
        if (!(error instanceof AuthFailedError)) throw error;
      } finally {
        await separate.close();
      }
    }
    return use(await this.client());
  }

  async tree(): Promise<TreeClient> {
    return (await this.open(undefined, 'source')).tree;
  }

  async place({ servers, path }: Location, side: Side): Promise<SubtreeLocation & Session> {
    return { ...(await this.open(servers, side)), path };
  }

  /** The ensemble's sessions. Null if this user may not list them, or there is no answer. */
  async list(): Promise<SessionList | null> {
    return knownSessions(await this.client(), (server) =>
      loadTarget({ ...this.args, server, dataDir: undefined }),
    );
  }

  /** A later call opens a new session. */
  async close(): Promise<void> {
    const own = [...this.opened.values()].filter(({ zk }) => zk !== this.borrowed);
    this.opened.clear();
    await Promise.all(own.map(({ zk }) => zk.close()));
  }

  private async open(given: string | undefined, side: Side): Promise<Session> {
    const { args } = this;
    const { maxRequestBytes = JUTE_MAXBUFFER_DEFAULT, sessionTimeout } = args;
    const servers = given ?? args.server;
    const key = `${this.logins.isSeparate(side) ? 'to ' : ''}${servers}`;
    let session = this.opened.get(key);
    if (session !== undefined) return session;
    const options = {
      terminal: this.terminal,
      maxRequestBytes,
      maxFrameBytes: REPLY_BYTES_MAX,
      ...(sessionTimeout === undefined ? {} : { sessionTimeoutMs: sessionTimeout }),
    };
    const zk =
      servers === undefined
        ? (this.borrowed as Client)
        : await this.logins.connect(servers, side, options);
    session = { zk, tree: clientTree(zk, maxRequestBytes) };
    this.opened.set(key, session);
    return session;
  }
}
