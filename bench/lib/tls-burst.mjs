// Opens many mutual TLS connections at once, sends `ruok` on each, and prints how many were
// answered. It is a separate process, so that its handshakes do not delay the measured clients.
import { readFileSync } from 'node:fs';
import { connect, createSecureContext } from 'node:tls';

const [port, count, keyStore, trustStore] = process.argv.slice(2);
const pem = readFileSync(keyStore);
const secureContext = createSecureContext({ key: pem, cert: pem, ca: readFileSync(trustStore) });

function isAnswered() {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port: Number(port), secureContext });
    socket.setTimeout(20_000, () => socket.destroy());
    socket.on('error', () => {}).on('close', () => resolve(false));
    socket.on('data', () => resolve(true)).write('ruok');
  });
}

const answers = await Promise.all(Array.from({ length: Number(count) }, isAnswered));
console.log(answers.filter(Boolean).length);
