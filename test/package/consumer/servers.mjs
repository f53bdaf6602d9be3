// Moves more data through each kind of server than a socket takes in one write.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { createRequire } from 'node:module';
import { connect, NoNodeError } from 'quoll';
import { startServer } from 'quoll/server';
import { startEnsemble } from 'quoll/testing';

assert.equal(createRequire(import.meta.url)('quoll').NoNodeError, NoNodeError);
const values = Array.from({ length: 12 }, () => randomBytes(900_000));
const embedded = () => startServer({ dataDir: mkdtempSync('data-'), clientPort: 0 });
// A production tick lets the election timeout grow on a slow machine.
const ensemble = () => startEnsemble(3, { config: { tickTime: 2000 } });
// These only end a hang. On a busy machine, the writes can exceed the client's default limits.
const limits = { sessionTimeoutMs: 600_000, connectTimeoutMs: 600_000, requestTimeoutMs: 600_000 };
for (const start of [embedded, ensemble]) {
  const server = await start();
  const zk = await connect(server.connectString, limits);
  const paths = await Promise.all(values.map((value, i) => zk.create(`/${i}`, value)));
  const nodes = await Promise.all(paths.map((path) => zk.getData(path)));
  assert.ok(nodes.every(({ data }, i) => values[i].equals(data)));
  await zk.close();
  await server.close();
}
