import { boolean, honoured, type KeySection, list, port, text } from '../key.ts';

export const gossip: KeySection = {
  title: 'Gossip',
  keys: [
    honoured(
      'gossip.join',
      list(null),
      '',
      'Runs this server as a dynamic observer, which needs no server line. Lists `host[:port]` quorum addresses of members (default port 2888). The first start requires an empty data directory; the server then stores the addresses. Flag: `--join`.',
    ),
    honoured(
      'gossip.joinable',
      text,
      null,
      'Lets observers join a server that has no server lines, at this `host[:port]` (default port 2888). The gossip port is 1,000 higher. Flag: `--joinable`.',
    ),
    honoured(
      'gossip.enabled',
      boolean,
      'true',
      'Exchanges membership (see quoll members) over UDP and TCP on the gossip port, the second port of the server line. `false` disables gossip on this server. Consensus does not depend on it.',
    ),
    honoured(
      'gossip.keyFile',
      text,
      null,
      'File with 32-byte base64 keys, one per line (openssl rand -base64 32). The first key encrypts gossip and quorum traffic; any key decrypts it. Peers without a key are rejected, and any key holder is trusted with the data. The file is reloaded when it changes and on SIGHUP.',
    ),
    honoured(
      'gossip.port',
      port,
      '0',
      'Gossip port of a server without a server line. 0 picks a free port with gossip.join, and disables gossip on a standalone server.',
    ),
    honoured(
      'gossip.address',
      text,
      null,
      'Host name or address that a server without a server line advertises and binds for gossip. With quorumListenOnAllIPs=true it binds all addresses.',
      {
        defaultNote:
          'clientPortAddress; with gossip.join, the local address that routes to the members',
      },
    ),
    honoured(
      'gossip.insecure',
      boolean,
      'false',
      'Applies to non-loopback addresses without a cluster key, quorum TLS or quorum SASL. `true` lets this server run as a dynamic observer, and makes it give its data to dynamic observers and to servers that it does not list. Anyone who can reach its quorum or gossip port can then read and forge data.',
    ),
  ],
};
