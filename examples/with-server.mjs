import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'quoll';
import { startServer } from 'quoll/server';

/** Runs `example` on a temporary embedded server. Its two clients stand for two processes. */
export async function withServer(example) {
  const dataDir = await mkdtemp(join(tmpdir(), 'quoll-example-'));
  const server = await startServer({ dataDir, clientPort: 0 });
  const clients = [await connect(server.connectString), await connect(server.connectString)];
  try {
    await example(...clients);
  } finally {
    await Promise.all(clients.map((zk) => zk.close()));
    await server.close();
    await rm(dataDir, { recursive: true });
  }
}
