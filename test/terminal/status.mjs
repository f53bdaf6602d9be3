// quoll status on three real servers, as they fail one by one.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ensemble } from '../lib/ensemble.mjs';
import { eventually } from '../lib/waiting.mjs';
import { quoll } from './commands.mjs';

export async function checkEnsembleStatus(kind) {
  const ensemble = await Ensemble.create(`status-${kind}`, { kind, size: 3 });
  for (const { directory } of ensemble.members.values()) {
    const path = join(directory, 'zoo.cfg');
    writeFileSync(path, readFileSync(path, 'utf8').replace(/^4lw.*\n/m, ''));
  }
  const expectStatus = async (code, pattern) => {
    let result;
    await eventually(
      pattern,
      async () => {
        result = await quoll(`127.0.0.1:${ensemble.port(1)}`, 'status');
        return result.code === code && pattern.test(result.stdout);
      },
      90_000,
      500,
    ).catch(() =>
      assert.fail(`expected ${code} and ${pattern}:\n${result.stdout}${result.stderr}`),
    );
    return result.stdout;
  };
  try {
    // A third JVM would only add time.
    await ensemble.startAll(kind === 'quoll' ? [1, 2, 3] : [1, 2]);
    if (kind === 'quoll') {
      const table = await expectStatus(0, /survives 1 more voter failure\nfeature level: \d+\n$/);
      assert.equal(
        table.match(/(leader|follower) +\d+ +Quoll .*iB +\d+[sm] +\d+[sm]$/gm).length,
        3,
      );
      await ensemble.kill(3);
    }
    await expectStatus(
      4,
      /one more voter failure.*\n(feature level: \d+\n)?warning: server 3 is unreachable/,
    );
    await ensemble.kill(2);
    await expectStatus(1, kind === 'quoll' ? /no quorum/ : /unavailable/);
  } finally {
    await ensemble.stopAll();
    ensemble.removeFiles();
  }
}
