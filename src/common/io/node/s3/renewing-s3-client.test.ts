import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePort } from '../../../../../test/kit/running-server.test-helper.ts';
import { S3Store } from './s3-store.ts';

const profile = (id: string) =>
  `[default]\naws_access_key_id=${id}\naws_secret_access_key=secret-${id}\n`;

/**
 * A store that accepts one key. It also exchanges a token for the key of the same name, and stands
 * in for the instance's metadata service.
 */
async function start() {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-aws-'));
  const site = {
    validKey: 'MONDAY',
    connections: 0,
    isStsDown: false,
    failures: [] as string[],
    /** Replaces the answer to every request for credentials. */
    refusal: null as [status: number, body: string] | null,
  };
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    const form = new URLSearchParams((await request.toArray()).join(''));
    const Expiration = new Date(Date.now() + 3_600_000).toISOString();
    if (site.refusal !== null && url !== '/latest/api/token') {
      response.writeHead(site.refusal[0]).end(site.refusal[1]);
    } else if (url === '/latest/api/token' || url?.endsWith('/security-credentials/')) {
      response.end('role');
    } else if (url === '/container' || url?.endsWith('/security-credentials/role')) {
      response.end(
        JSON.stringify({
          AccessKeyId: headers.authorization ?? 'INSTANCE',
          SecretAccessKey: 's',
          Token: 't',
          Expiration,
        }),
      );
    } else if (method === 'POST' && site.isStsDown) {
      response.writeHead(503).end();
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
  vi.stubEnv('AWS_EC2_METADATA_SERVICE_ENDPOINT', endpoint);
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
  const store = new S3Store(
    { bucket: 'b', prefix: '', endpoint, region: 'r', pathStyle: true },
    { onRenewalFailure: (reason) => site.failures.push(reason) },
  );
  onTestFinished(() => {
    store.close();
    server.close();
    vi.unstubAllEnvs();
    vi.useRealTimers();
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

it("takes the instance's role only after the file is removed and its key has ended", async () => {
  const { site, write, put } = await start();
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'false');
  write('AWS_SHARED_CREDENTIALS_FILE', profile('MONDAY'));
  await put();
  for (const half of ['', '[default]\naws_access_key_id=HALF']) {
    write('AWS_SHARED_CREDENTIALS_FILE', half);
    await put();
  }
  expect(site.failures).toEqual([expect.stringContaining('incomplete')]);
  site.validKey = 'INSTANCE';
  await expect(put().catch(put)).rejects.toThrow('ExpiredToken');
  rmSync(process.env.AWS_SHARED_CREDENTIALS_FILE as string);
  await put();
});

it('reports a failed renewal, and repeats it although no file changes', async () => {
  const { site, write, put } = await start();
  vi.useFakeTimers({ toFake: ['performance'] });
  write('AWS_CONFIG_FILE', profile('MONDAY'));
  await put();
  write('TOKEN_FILE', 'TUESDAY');
  const role = `role_arn=arn:aws:iam::1:role/backup\nweb_identity_token_file=${process.env.TOKEN_FILE}`;
  write('AWS_CONFIG_FILE', `[default]\n${role}\n`);
  site.isStsDown = true;
  await put();
  site.isStsDown = false;
  site.validKey = 'TUESDAY';
  vi.advanceTimersByTime(30_000);
  await put();
  expect(site.failures).toHaveLength(1);
});

it('leaves the role as soon as a file that was half written at the start is complete', async () => {
  const { site, write, put } = await start();
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'false');
  write('AWS_SHARED_CREDENTIALS_FILE', '[default]\naws_access_key_id=HALF');
  site.validKey = 'INSTANCE';
  await put();
  write('AWS_SHARED_CREDENTIALS_FILE', profile('MONDAY'));
  site.validKey = 'MONDAY';
  await expect(put()).resolves.toBeUndefined();
});

describe('a role', () => {
  const TOKEN = 'PRIVATE-TOKEN';
  const ARN = 'arn:aws:iam::1:role/backup';
  const AGENT = "the container's agent (AWS_CONTAINER_CREDENTIALS_FULL_URI)";
  const INSTANCE = 'the instance metadata service';
  const WEB = 'the web identity (AWS_WEB_IDENTITY_TOKEN_FILE)';
  const DENIED = JSON.stringify({ Code: 'AccessDenied', Message: `${TOKEN} is not trusted` });
  const STS_DENIED = `<ErrorResponse><Error><Code>AccessDenied</Code><Message>${TOKEN}</Message></Error></ErrorResponse>`;
  const ROLES = {
    instance: () => vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'false'),
    task({ endpoint }) {
      vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `${endpoint}/container`);
      vi.stubEnv('AWS_CONTAINER_AUTHORIZATION_TOKEN', TOKEN);
    },
    pod({ endpoint, write }) {
      vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `${endpoint}/container`);
      write('AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE', TOKEN);
    },
    web({ write }) {
      vi.stubEnv('AWS_ROLE_ARN', ARN);
      write('AWS_WEB_IDENTITY_TOKEN_FILE', TOKEN);
    },
  };

  async function failureOf({ put }): Promise<string> {
    const { message } = await put().catch((error: Error) => error);
    expect(message).not.toContain('PRIVATE');
    return message;
  }

  it.each(Object.keys(ROLES))('of the kind %s signs requests', async (kind) => {
    const mock = await start();
    ROLES[kind](mock);
    mock.site.validKey = kind === 'instance' ? 'INSTANCE' : TOKEN;
    await expect(mock.put()).resolves.toBeUndefined();
  });

  it.for([
    ['pod', 400, DENIED, `${AGENT}: HTTP 400: AccessDenied: [redacted] is not trusted`],
    ['task', 500, TOKEN, `${AGENT}: HTTP 500`],
    ['task', 200, '{}', `${AGENT}: it gave no valid credentials`],
    ['task', 200, TOKEN, `${AGENT}: its answer is not JSON`],
    ['instance', 404, '', `${INSTANCE}: HTTP 404; on EC2, check the instance's role`],
    ['web', 403, STS_DENIED, `${WEB}: AccessDenied (HTTP 403): [redacted]`],
  ] as const)(
    'of the kind %s names its source and status %i',
    { timeout: 30_000 },
    async ([kind, status, body, text]) => {
      const mock = await start();
      ROLES[kind](mock);
      mock.site.refusal = [status, body];
      expect(await failureOf(mock)).toContain(`no AWS credentials from ${text}`);
    },
  );

  it.each([
    ['AWS_CONTAINER_CREDENTIALS_FULL_URI', AGENT],
    ['AWS_EC2_METADATA_SERVICE_ENDPOINT', INSTANCE],
  ])('says that nothing listens at %s', { timeout: 30_000 }, async (variable, source) => {
    const mock = await start();
    vi.stubEnv(variable, `http://127.0.0.1:${await freePort()}`);
    ROLES.instance();
    expect(await failureOf(mock)).toContain(`${source}: cannot connect (ECONNREFUSED)`);
  });

  it.each([
    ['AWS_ROLE_ARN', ARN, 'AWS_ROLE_ARN is set, but AWS_WEB_IDENTITY_TOKEN_FILE is not'],
    ['AWS_SECRET_ACCESS_KEY', TOKEN, 'AWS_SECRET_ACCESS_KEY is set, but AWS_ACCESS_KEY_ID is not'],
    ['AWS_PROFILE', 'ops', 'from the profile "ops" (AWS_PROFILE): it is missing or incomplete'],
  ])('says what is missing beside %s', async (variable, value, text) => {
    const mock = await start();
    vi.stubEnv(variable, value);
    expect(await failureOf(mock)).toContain(text);
  });

  it('does not quote a credential_process that fails', async () => {
    const mock = await start();
    mock.write('AWS_CONFIG_FILE', `[default]\ncredential_process=echo ${TOKEN} >&2 && exit 1\n`);
    expect(await failureOf(mock)).toContain(
      'default AWS profile: its credential_process has failed',
    );
  });
});
