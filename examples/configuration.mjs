// Configuration: a validated document that reaches every process without a restart.
import { LiveConfig } from 'quoll';
import { z } from 'zod';
import { withServer } from './with-server.mjs';

const schema = z.object({ retries: z.int().min(0) });

await withServer(async (adminZk, appZk) => {
  const admin = new LiveConfig(adminZk, '/config', schema);
  await admin.set({ retries: 3 });

  const config = await new LiveConfig(appZk, '/config', schema).start();
  console.log('retries:', config.value.retries); // → retries: 3

  const changes = config.changes();
  await admin.update(({ retries }) => ({ retries: retries + 2 }));
  await changes.next();
  console.log('retries:', config.value.retries); // → retries: 5

  await admin.set({ retries: -1 }).catch(({ name }) => console.log(name)); // → InvalidConfigError
});
