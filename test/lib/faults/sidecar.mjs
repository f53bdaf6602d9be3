// A TCP proxy that accepts each connection before it has reached the target, as the sidecar of a
// service mesh does.   node sidecar.mjs LOCAL-PORT:HOST:PORT...
import { TcpProxy } from '../tcp-proxy.mjs';

for (const route of process.argv.slice(2)) {
  const [localPort, host, port] = route.split(':');
  await TcpProxy.start({ listen: Number(localPort), target: { host, port: Number(port) } });
}
console.log('listening');
