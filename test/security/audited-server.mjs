import assert from 'node:assert/strict';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { eventually } from '../lib/waiting.mjs';

/** A standalone server that requires SASL or a certificate. `flags` are its JVM options. */
export async function startAudited(site, name, flags, settings = {}) {
  const [port, securePort] = [await freePort(), await freePort()];
  const configPath = writeConfig(site.path(name), port, {
    ...site.settings(securePort),
    'enforce.auth.enabled': true,
    'enforce.auth.schemes': 'sasl,x509',
    'audit.enable': true,
    'quoll.auditLogFile': site.path(`${name}/audit.log`),
    'quoll.logLevel': 'debug',
    ...settings,
  });
  const env = { ...process.env, SERVER_JVMFLAGS: flags.join(' ') };
  const start = () => startServer('quoll', configPath, port, { env });
  let server = await start();
  const audit = () => site.read(`${name}/audit.log`);
  return {
    port,
    securePort,
    output: () => audit() + site.read(`${name}/zoo.cfg.out`),
    async restart() {
      await server.stop();
      server = await start();
    },
    /** The audit record shows that the attempt failed for the intended reason. */
    async expectRejection(reason, attempt) {
      const from = audit().length;
      const retries = new AbortController();
      const failures = () =>
        audit()
          .slice(from)
          .match(/"authenticate".*/g) ?? [];
      const recorded = eventually(`an audit record matches ${reason}`, () =>
        failures().some((line) => reason.test(line)),
      );
      await Promise.all([
        assert.rejects(attempt(retries.signal)),
        recorded.finally(() => retries.abort()),
      ]);
      assert.doesNotMatch(audit().slice(from), /"operation":"create"/);
    },
  };
}
