// A TCP proxy that can cut connections: how the suites make a real client lose its server and
// come back, without touching the client. A suite controls it by one line on a second port:
//   cut      drop every proxied connection now
//   refuse   drop them, and drop new ones as soon as they are accepted
//   accept   take connections again
//   stall    keep connections open, but pass no byte either way, until `accept`
//   restart  kill the server behind the proxy (SIGKILL) and start it again on its data
// Each command is answered by `done`.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { TcpProxy } from '../../lib/tcp-proxy.mjs';

const FAULTS = {
  refuse: { refuses: true },
  accept: {},
  stall: { holdsRequests: true, holdsReplies: true },
};

function controller(proxy, restart) {
  const obey = async (word) => {
    if (word === 'restart') await restart();
    else if (word === 'cut') proxy.cut();
    else if (word in FAULTS) proxy.setFaults(FAULTS[word]);
    else return 'unknown\n';
    return 'done\n';
  };
  return (socket) => {
    socket.on('error', () => socket.destroy());
    socket.on('data', async (chunk) => {
      for (const word of chunk.toString().split('\n').filter(Boolean)) {
        socket.write(await obey(word).catch((error) => `${error.message}\n`));
      }
    });
  };
}

/** Listens on two free loopback ports: `address` for clients, `control` for commands. */
export async function startProxy(host, port, restart) {
  const proxy = await TcpProxy.start({ target: { host, port } });
  const control = createServer(controller(proxy, restart));
  await once(control.listen(0, '127.0.0.1'), 'listening');
  return {
    address: proxy.address,
    control: `127.0.0.1:${control.address().port}`,
    close() {
      void proxy.close();
      control.close();
    },
  };
}
