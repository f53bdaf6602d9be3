import { parseEnsembleText } from '../common/protocol/ensemble-text.ts';

/** A server of the ensemble, with its client address. */
export interface MemberServer {
  /** 0 for a dynamic observer, which has no server id. */
  readonly id: number;
  readonly role: 'participant' | 'observer';
  readonly host: string;
  readonly port: number;
}

/** A wildcard or missing client host, which cannot be dialled. */
const ANYWHERE = /^(0\.0\.0\.0|::)?$/;

/** The members that have a port for this client, parsed from `/zookeeper/config`. */
export function membersIn(text: string, usesTls = false): MemberServer[] {
  const parsed = parseEnsembleText(text);
  if ('key' in parsed) return [];
  return parsed.servers.flatMap(({ id, role, addresses, ...line }) => {
    const client = (usesTls ? line.secureClient : undefined) ?? line.client;
    if (client === null) return [];
    const own = client.host ?? '';
    const host = ANYWHERE.test(own) ? (addresses[0]?.host ?? '') : own;
    return host === '' ? [] : [{ id, role, host, port: client.port }];
  });
}

/** A member's values, by the names of the columns. */
export type GossipRow = Readonly<Record<string, string>>;

/** Parses the reply to `mbrs`. A refusal has only one line, and so no rows. */
export function gossipRowsIn(text: string): GossipRow[] {
  const [head = '', ...lines] = text.split('\n').filter((line) => line !== '');
  const names = head.split('\t');
  return lines.map((line) =>
    Object.fromEntries(line.split('\t', names.length).map((value, i) => [names[i], value])),
  );
}

/** The dynamic observers that are alive, parsed from the reply to `mbrs`. */
export function joinedIn(text: string): MemberServer[] {
  return gossipRowsIn(text).flatMap(({ status, role, server = '-', client = '-' }) => {
    const address = /^\[?(.+?)\]?:(\d+)$/.exec(client);
    if (role !== 'observer' || server !== '-' || status !== 'alive' || address === null) return [];
    return [{ id: 0, role: 'observer', host: `${address[1]}`, port: Number(address[2]) }];
  });
}
