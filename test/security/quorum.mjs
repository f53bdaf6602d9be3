import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, renameSync } from 'node:fs';
import { connect } from '../../dist/client.js';
import { runQuoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { kerberosSection } from '../lib/kdc.mjs';
import { eventually } from '../lib/waiting.mjs';

/**
 * Members authenticate each other by Kerberos, also after their key is replaced, and reject a
 * principal that is not a member's.
 */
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
    const preflight = async (...args) =>
      (await runQuoll(['preflight', third.configPath, ...args])).stderr;
    const withoutRealm = readFileSync(kdc.configPath, 'utf8').replace(
      /default_realm *= *(\S+)/,
      '',
    );
    const [, realm] = /default_realm *= *(\S+)/.exec(readFileSync(kdc.configPath, 'utf8'));
    const krb5 = `-Djava.security.krb5.conf=${site.write('no-realm.conf', withoutRealm)}`;
    assert.doesNotMatch(
      await preflight(krb5, `-Djava.security.krb5.realm=${realm}`),
      /Kerberos|authentication/,
    );
    assert.match(
      await preflight('-Dquorum.auth.kerberos.servicePrincipal=missing/_HOST'),
      /quorum authentication fails.*missing\/127/,
    );
    // The running servers have tickets for the old key, and must dial each restarted one.
    renameSync(kdc.keytab('next', member, ...outsiders), keytab);
    for (const id of [3, 1]) {
      await ensemble.kill(id);
      await ensemble.start(id);
    }
    for (const outsider of outsiders) {
      await ensemble.kill(3);
      const from = third.log.length;
      appendFileSync(
        third.configPath,
        `java.security.auth.login.config=${jaas('outsider.jaas', outsider)}\n`,
      );
      assert.match(await preflight(), /quorum authentication fails.*service\/host/);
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
