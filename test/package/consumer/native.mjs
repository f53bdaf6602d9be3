// Uses the native code that the package loads through koffi.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { connect } from 'quoll';
import { kerberos } from 'quoll/kerberos';
import { startServer } from 'quoll/server';

// Only the system's GSSAPI library can report that the keytab is missing.
for (const { kerberos: login } of [
  { kerberos },
  createRequire(import.meta.url)('quoll/kerberos'),
]) {
  const exchange = login({ keytab: 'missing.keytab' }).exchangeWith('localhost');
  await assert.rejects(exchange.start(), /Kerberos key.*missing\.keytab.*(not found|nonexistent)/);
}

const messages = [];
const config = { dataDir: 'native-data', clientPort: 0, 'quoll.ioThreads': 1 };
const server = await startServer(config, { log: ({ message }) => messages.push(message) });
const zk = await connect(server.connectString, { sessionTimeoutMs: 30_000 });
await zk.create('/a');
await zk.close();
await server.close();
assert.deepEqual(
  messages.filter((message) => message.includes('I/O thread')),
  ['I/O threads started'],
);
