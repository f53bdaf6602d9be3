// A TCP proxy that accepts each connection before it has reached the target, as the sidecar of a
// service mesh does.   node sidecar.mjs LOCAL-PORT:HOST:PORT...
import { once } from 'node:events';
import { connect, createServer } from 'node:net';

for (const route of process.argv.slice(2)) {
  const [localPort, host, port] = route.split(':');
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host, port: Number(port), noDelay: true });
    near.on('error', () => far.destroy()).pipe(far);
    far.on('error', () => near.destroy()).pipe(near);
  });
  await once(server.listen(Number(localPort), '127.0.0.1'), 'listening');
}
console.log('listening');
