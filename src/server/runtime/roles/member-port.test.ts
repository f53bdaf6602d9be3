import { expect, it } from 'vitest';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { SimDisk } from '../../../common/io/memory/disk.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { Scope } from '../../../common/io/scope.ts';
import { load } from '../../config/load.test-helper.ts';
import type { Io } from '../io.ts';
import { QuorumPortError } from '../system-errors.ts';
import { openMemberPort } from './member-port.ts';

it('a member that cannot bind its quorum port fails with an error that names its server line', async () => {
  const lines = ['dataDir=/d', 'server.2=192.0.2.1:2888:3888', 'server.3=b:2888:3888'];
  lines.push('electionPortBindRetry=1');
  const { config } = load({ file: lines.join('\n'), files: { '/d/myid': '2' } });
  const disk = new SimDisk();
  await disk.makeDirectory('/d');
  const refusal = Object.assign(new Error('listen EADDRNOTAVAIL'), { code: 'EADDRNOTAVAIL' });
  const io = {
    disk,
    clock: new SimClock(),
    logger: silentLogger,
    checksums: new NodeChecksums(),
    secrets: new NodeSecrets(),
    network: { listen: () => Promise.reject(refusal) },
  } as unknown as Io;
  const ensemble = config?.ensemble;
  if (ensemble === null || ensemble === undefined) throw new Error('no ensemble');
  const life = { config, io, scope: new Scope(), carried: null, process: { lineage: {} } };
  const failure = await openMemberPort(life as never, ensemble).catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(QuorumPortError);
  expect(String(failure)).toContain('correct the line server.2');
});
