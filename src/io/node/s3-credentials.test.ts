import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { S3Store } from './s3-store.ts';

const profile = (id: string) =>
  `[default]\naws_access_key_id=${id}\naws_secret_access_key=secret-${id}\n`;

/** A store that accepts one key. It also exchanges a token for the key of the same name. */
async function start() {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-aws-'));
  const site = { validKey: 'MONDAY', connections: 0 };
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    const form = new URLSearchParams((await request.toArray()).join(''));
    const Expiration = new Date(Date.now() + 3_600_000).toISOString();
    if (url === '/container') {
      response.end(
        JSON.stringify({
          AccessKeyId: headers.authorization,
          SecretAccessKey: 's',
          Token: 't',
          Expiration,
        }),
      );
    } else if (method === 'POST') {
      response.end(`<Response><AssumeRoleWithWebIdentityResult><Credentials>
        <AccessKeyId>${form.get('WebIdentityToken')}</AccessKeyId>
        <SecretAccessKey>s</SecretAccessKey>
        <Expiration>${Expiration}</Expiration>
        </Credentials></AssumeRoleWithWebIdentityResult></Response>`);
    } else if (headers.authorization?.includes(`Credential=${site.validKey}/`)) response.end();
    else response.writeHead(400).end('<Error><Code>ExpiredToken</Code></Error>');
  });
  server.keepAliveTimeout = 0;
  server.on('connection', () => site.connections++);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${server.address().port}`;
  for (const name of Object.keys(process.env))
    if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  vi.stubEnv('AWS_ENDPOINT_URL', endpoint);
  vi.stubEnv('AWS_MAX_ATTEMPTS', '1');
  /** Replaces the file that the variable names. */
  const write = (variable: string, text: string) => {
    writeFileSync(join(directory, 'new'), text);
    renameSync(join(directory, 'new'), join(directory, variable));
    vi.stubEnv(variable, join(directory, variable));
  };
  write('AWS_SHARED_CREDENTIALS_FILE', '');
  write('AWS_CONFIG_FILE', '');
  const store = new S3Store({ bucket: 'b', prefix: '', endpoint, region: 'r', pathStyle: true });
  onTestFinished(() => {
    store.close();
    server.close();
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  return { site, endpoint, write, put: () => store.put('key', Uint8Array.of(1)) };
}

it.each(['AWS_SHARED_CREDENTIALS_FILE', 'AWS_CONFIG_FILE'])(
  'signs the next request with a new key in %s',
  async (variable) => {
    const { site, write, put } = await start();
    await expect(put()).rejects.toThrow('no AWS credentials');
    for (const key of ['MONDAY', 'TUESDAY', 'WEDNESDAY']) {
      write(variable, profile(key));
      site.validKey = key;
      await put();
    }
    write(variable, '[default]\naws_access_key_id=HALF');
    await put();
    expect(site.connections).toBe(1);
  },
);

it.each(['AWS_WEB_IDENTITY_TOKEN_FILE', 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE'])(
  'reads %s again when its key has ended early',
  async (variable) => {
    const { site, endpoint, write, put } = await start();
    vi.stubEnv('AWS_ROLE_ARN', 'arn:aws:iam::1:role/backup');
    vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `${endpoint}/container`);
    write(variable, 'MONDAY');
    await put();
    write(variable, 'TUESDAY');
    site.validKey = 'TUESDAY';
    await expect(put().catch(put)).resolves.toBeUndefined();
  },
);
