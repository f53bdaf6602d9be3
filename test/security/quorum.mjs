import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { connect } from '../../dist/client.js';
import { Ensemble } from '../lib/ensemble.mjs';
import { kerberosSection } from '../lib/kdc.mjs';
import { eventually } from '../lib/waiting.mjs';

/** Members authenticate each other by Kerberos, and reject a principal that is not a member's. */
export async function checkQuorumKerberos(site, kdc) {
  const member = 'zkquorum/127.0.0.1';
  const outsiders = ['zkquorum', 'zkquorum/elsewhere'];
  const keytab = kdc.keytab('quorum', member, ...outsiders);
  const jaas = (name, principal) => {
    const sections = ['QuorumServer', 'QuorumLearner'].map((one) =>
      kerberosSection(one, principal, keytab),
    );
    return site.write(name, sections.join(''));
  };
  const settings = {
    'quorum.auth.enableSasl': true,
    'quorum.auth.learnerRequireSasl': true,
    'quorum.auth.serverRequireSasl': true,
    'quorum.auth.kerberos.servicePrincipal': 'zkquorum/_HOST',
    'java.security.auth.login.config': jaas('quorum.jaas', member),
    'java.security.krb5.conf': kdc.configPath,
  };
  const ensemble = await Ensemble.create('kerberos', { size: 3, settings });
  try {
    await ensemble.startAll();
    const third = ensemble.member(3);
    for (const outsider of outsiders) {
      await ensemble.kill(3);
      const from = third.log.length;
      appendFileSync(
        third.configPath,
        `java.security.auth.login.config=${jaas('outsider.jaas', outsider)}\n`,
      );
      await ensemble.start(3, { wait: false });
      await eventually('authentication fails', () =>
        /authentication failed/.test(third.log.slice(from)),
      );
      const zk = await connect(`127.0.0.1:${ensemble.port(1)}`);
      await zk.setData('/', outsider).finally(() => zk.close());
      assert.equal(await ensemble.roleOf(3), null);
    }
  } finally {
    await ensemble.stopAll();
  }
  ensemble.removeFiles();
}
