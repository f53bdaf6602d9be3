import { expect, it, onTestFinished } from 'vitest';
import { ensembleOf } from '../../../test/kit/ensemble.test-helper.ts';
import { HTTP_LINES, HttpClient } from '../../../test/kit/http.test-helper.ts';
import { freePorts, isListening } from '../../../test/kit/running-server.test-helper.ts';
import { membersIn } from '../../client/member-list.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { TestCa } from '../security/tls/certificates.test-helper.ts';

it('serves the TLS ports of the server lines, and follows a reconfig to TLS only', async () => {
  const ca = await TestCa.create();
  const own = await ca.issue('server');
  const [moved = 0, ...tlsPorts] = await freePorts(4);
  const lines = [
    `ssl.keyStore.location=${escapePath(own.path)}`,
    `ssl.trustStore.location=${escapePath(ca.path)}`,
  ];
  const ensemble = await ensembleOf(
    [...lines, ...HTTP_LINES, 'reconfigEnabled=true', 'skipACL=yes'],
    {
      tlsPorts,
    },
  );
  const zk = await connect(`127.0.0.1:${tlsPorts[0]}`, { tls: own.tls });
  onTestFinished(() => zk.close());
  const { data } = await zk.getConfig();
  expect(membersIn(data, true).map(({ port }) => port)).toEqual(tlsPorts);

  const http = new HttpClient(ensemble.run(3).server.httpUrl);
  expect((await http.get('whoami')).status).toBe(200);
  const plaintext = ensemble.run(3).server.port;
  const line = `${/^server\.3=[^;]*/m.exec(data)?.[0]};;127.0.0.1:${moved}`;
  expect((await zk.reconfig({ joining: [line] })).data).toContain(line);
  const ports = [moved, plaintext, tlsPorts[2] ?? 0];
  await expect
    .poll(() => Promise.all(ports.map(isListening)), { timeout: 20_000 })
    .toEqual([true, false, false]);
  expect((await http.get('whoami')).status).toBe(403);
  const there = await connect(`127.0.0.1:${moved}`, { tls: own.tls });
  onTestFinished(() => there.close());
  expect(await there.exists('/zookeeper')).not.toBeNull();
});
