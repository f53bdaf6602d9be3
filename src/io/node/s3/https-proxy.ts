import type { ClientRequest } from 'node:http';
import type { Agent, RequestOptions } from 'node:https';
import { BlockList, isIP, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { BUSY_STATUSES } from './s3-errors.ts';

type Environment = Readonly<Record<string, string | undefined>>;
type OnConnection = (error: Error | null, socket: Duplex) => void;

/** Shorter than the connection timeout of a request, whose error would not name the proxy. */
const TUNNEL_TIMEOUT_MS = 4_000;

/**
 * An agent that reaches hosts through `HTTPS_PROXY`, except those in `NO_PROXY`. Null without a
 * proxy. Node.js 20 does not read these variables. No error shows the proxy's password.
 */
export async function proxyAgent(env: Environment): Promise<Agent | null> {
  const text = (env.https_proxy || env.HTTPS_PROXY || '').trim();
  if (text === '') return null;
  const [http, https] = await Promise.all([import('node:http'), import('node:https')]);
  const pending = new Set<ClientRequest>();

  const tunnel = (target: string): Promise<Socket> =>
    new Promise((resolve, reject) => {
      // A proxy that other programs use, such as SOCKS, must not fail the requests that bypass it.
      const proxy = proxyOf(text);
      const { request } = proxy.url.protocol === 'https:' ? https : http;
      const host = withoutBrackets(proxy.url.hostname);
      const connect = request({
        host,
        port: proxy.url.port,
        method: 'CONNECT',
        path: target,
        agent: false,
        // The proxy's certificate would otherwise be checked against the Host header.
        servername: isIP(host) === 0 ? host : '',
        headers: { host: target, ...proxy.headers },
      });
      // The code tells the caller whether another attempt may succeed.
      const fail = (what: string, code?: string): void =>
        reject(Object.assign(new Error(`proxy ${proxy.url.host}: ${what}`), { code }));
      const timer = setTimeout(() => {
        fail('timed out', 'ETIMEDOUT');
        connect.destroy();
      }, TUNNEL_TIMEOUT_MS);
      pending.add(connect);
      connect.on('error', ({ message, code }: NodeJS.ErrnoException) =>
        fail(message || `${code}`, code),
      );
      connect.on('connect', ({ statusCode = 0 }, socket) => {
        if (statusCode >= 200 && statusCode < 300) return resolve(socket);
        socket.destroy();
        const code = BUSY_STATUSES.includes(statusCode) ? 'ECONNREFUSED' : undefined;
        fail(`CONNECT ${target} was refused (HTTP ${statusCode})`, code);
      });
      connect.on('close', () => {
        clearTimeout(timer);
        pending.delete(connect);
      });
      connect.end();
    });

  class ProxyAgent extends https.Agent {
    override createConnection(options: RequestOptions, done?: OnConnection): Duplex | undefined {
      const host = options.host ?? '';
      const port = Number(options.port);
      if (isExempt(env.no_proxy || env.NO_PROXY || '', host, port))
        return super.createConnection(options) ?? undefined;
      tunnel(`${isIP(host) === 6 ? `[${host}]` : host}:${port}`)
        .then((socket) => super.createConnection({ ...options, socket } as RequestOptions))
        .then(
          (socket) => done?.(null, socket as Duplex),
          (error: Error) => done?.(error, undefined as never),
        );
      return undefined;
    }

    override destroy(): void {
      for (const connect of pending) connect.destroy();
      super.destroy();
    }
  }
  return new ProxyAgent({ keepAlive: true });
}

/** `list` has `*`, domains with their subdomains, addresses and CIDR ranges. A port is optional. */
export function isExempt(list: string, host: string, port: number): boolean {
  const name = host.toLowerCase();
  const entries = list.toLowerCase().match(/[^\s,]+/g) ?? [];
  return entries.some((entry) => {
    if (entry === '*') return true;
    if (entry.includes('/')) return isInRange(entry, name);
    const [, start = entry, end = port] = (isIP(entry) === 0 && /^(.+):(\d+)$/.exec(entry)) || [];
    const domain = withoutBrackets(start).replace(/^\*?\./, '');
    const isBelow = isIP(name) === 0 && name.endsWith(`.${domain}`);
    return Number(end) === port && (name === domain || isBelow);
  });
}

function isInRange(range: string, address: string): boolean {
  const [, network = '', bits] = /^(.+)\/(\d+)$/.exec(range) ?? [];
  const version = isIP(network);
  if (version === 0 || version !== isIP(address) || Number(bits) > (version === 4 ? 32 : 128))
    return false;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const ranges = new BlockList();
  ranges.addSubnet(network, Number(bits), family);
  return ranges.check(address, family);
}

function proxyOf(text: string): { url: URL; headers: Record<string, string> } {
  const full = text.includes('://') ? text : `http://${text}`;
  if (!/^https?:/i.test(full) || !URL.canParse(full))
    throw new Error('HTTPS_PROXY must be a URL such as http://proxy.example.com:3128');
  const url = new URL(full);
  if (url.username === '') return { url, headers: {} };
  // The URL parser leaves only ASCII, and keeps a percent sign that starts no escape.
  const login = `${url.username}:${url.password}`.replace(/%([0-9a-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return { url, headers: { 'proxy-authorization': `Basic ${btoa(login)}` } };
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1');
}
