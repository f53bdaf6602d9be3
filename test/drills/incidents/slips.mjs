// The usual mistakes in a server's identity, keys and addresses.
import assert from 'node:assert/strict';
import { CONFIG, DATA } from '../machine.mjs';
import { printed } from '../site.mjs';

export const drills = {
  async 'wrong-myid'(site) {
    const [first, , third] = await site.form();
    await third.run(`echo 2 > ${DATA}/myid`);
    await third.restart();
    assert.match(await third.refusal(), /belongs to server 3, but myid is 2.*write 3 to myid/);
    // Without this key, the server first waits for the address of server 2.
    await third.run(`sed -i /^quorumListenOnAllIPs/d ${CONFIG}`);
    third.start();
    await site.expectAlert('QuollNotServing');
    await site.expectFinding(first, 'other-member', /myid/);
    await third.run(`echo 3 > ${DATA}/myid`);
    await third.restart();
  },

  async 'copied-directory'(site) {
    const [first, second, third] = await site.form();
    await third.loseDisk();
    await second.stop();
    await site.onWorkstation('cp -a zk2/lib/quoll/quoll zk3/lib/quoll/');
    site.start();
    assert.match(await third.refusal(), /belongs to server 2.*move the directory quoll out/);
    await site.expectAlert('QuollServerDown');
    await site.write(first);
    await site.expectFinding(third, 'unreachable');
    await third.run(`mv ${DATA}/quoll ${DATA}/copy`);
    third.start();
  },

  async 'disk-replaced-by-hand'(site) {
    await site.each((one) => one.run(`echo quoll.autoReplace=false >> ${CONFIG}`));
    const [first, , third] = await site.form();
    await third.loseDisk();
    await site.write(first);
    await site.expectAlert('QuollServerDown');
    await site.expectFinding(first, 'unreachable');
    third.start();
    await first.run(`QUOLL_CONFIG=${CONFIG} ${printed(await third.refusal(), /replace 3/)}`);
    third.start();
  },

  async 'certificate-of-another-ca'(site) {
    const [odd, second] = await site.form();
    await odd.stop();
    await odd.run(`
      quoll certs --host zk1 --dir /etc/quoll/other; chown -R quoll /etc/quoll/other
      sed -i.good '/^ssl.quorum.keyStore/s/server.pem/other\\/server-1.pem/' ${CONFIG}`);
    odd.start();
    await site.write(second);
    await site.expectAlert('QuollNotServing');
    await site.expectFinding(odd, 'peer-certificate-rejected');
    const { code, text } = await odd.attempt(`quoll recover --yes --config ${CONFIG}`);
    assert.equal(code, 1, text);
    assert.match(text, /credentials do not match/);
    await odd.run(`mv ${CONFIG}.good ${CONFIG}`);
    await odd.restart();
  },

  async 'unresolved-names'(site) {
    await site.form();
    await site.each((one) => one.stop());
    await site.each((one) => one.run(`sed -i.good '/^server.[^${one.id}]/s/=zk/=kz/' ${CONFIG}`));
    site.start();
    await site.expectAlert('QuollUnavailable');
    await site.expectFinding(site.machines[0], 'no-quorum', /^Correct DNS or the server lines/);
    await site.each((one) => one.run(`mv ${CONFIG}.good ${CONFIG}`));
    await site.each((one) => one.restart());
  },
};
