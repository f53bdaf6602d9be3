// Compares the server with its OpenAPI document. First run install-schemathesis.sh.
// Arguments are passed to `schemathesis run`, as in `--max-examples 20 --include-path /node`.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../lib/builds.mjs';
import { launch } from '../lib/commands.mjs';
import { SEED } from '../lib/seed.mjs';
import { test } from '../lib/testing.mjs';
import { startHttpServer, TOOLS } from './server.mjs';

const own = (name) => join(projectRoot, 'test/http', name);

test('the server accepts, refuses and answers as its OpenAPI document says', async () => {
  const { directory, logPath, url } = await startHttpServer('schemathesis');
  const program = [
    join(TOOLS, 'site-packages/bin/schemathesis'),
    '--config-file',
    own('schemathesis.toml'),
  ];
  const target = [`${url}/api/v1/openapi.json`, '--url', `${url}/api/v1`, '--auth', 'super:admin'];
  const run = launch(
    [...program, 'run', ...target, '--seed', `${SEED}`, ...process.argv.slice(2)],
    {
      cwd: directory,
      stdio: 'inherit',
      // Without the user's environment, no proxy setting can divert the requests.
      env: {
        PYTHONPATH: `${join(TOOLS, 'site-packages')}:${own('.')}`,
        PYTHONDONTWRITEBYTECODE: '1',
        SCHEMATHESIS_HOOKS: 'schemathesis_hooks',
      },
    },
  );
  assert.equal((await run.ended).code, 0);
  assert.doesNotMatch(readFileSync(logPath, 'utf8'), /HTTP request failed/);
});
