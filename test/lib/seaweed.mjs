// SeaweedFS as an S3 store on loopback, with one bucket and static keys.
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { launch } from './commands.mjs';
import { freePort, projectRoot } from './servers.mjs';
import { eventually } from './waiting.mjs';

export const BUCKET = 'backups';
export const SECRET_KEY = 'secret-key-of-the-tests';

/** Gives this process and its children the static keys, no other credentials and no proxy. */
export function useStaticKeys() {
  for (const name of Object.keys(process.env))
    if (/^AWS_|^(https?|no)_proxy$/i.test(name)) delete process.env[name];
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: 'quoll',
    AWS_SECRET_ACCESS_KEY: SECRET_KEY,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true',
  });
}

export class Seaweed {
  #directory;
  #flags = [];
  #child = null;

  static async start(directory) {
    useStaticKeys();
    const store = new Seaweed();
    store.#directory = directory;
    mkdirSync(directory, { recursive: true });
    const credentials = [{ accessKey: 'quoll', secretKey: SECRET_KEY }];
    const identities = [
      { name: 'quoll', credentials, actions: ['Admin', 'Read', 'Write', 'List'] },
    ];
    writeFileSync(`${directory}/s3.json`, JSON.stringify({ identities }));
    for (const service of ['master', 'volume', 'filer', 's3']) {
      const port = await freePort();
      store.#flags.push(`-${service}.port=${port}`, `-${service}.port.grpc=${await freePort()}`);
      store.endpoint = `http://127.0.0.1:${port}`;
    }
    const { endpoint } = store;
    store.client = new S3Client({ endpoint, region: 'us-east-1', forcePathStyle: true });
    await store.resume();
    return store;
  }

  /** Starts the process, and waits until it stores objects. */
  async resume() {
    const directory = this.#directory;
    this.#child = launch(
      [
        ...[`${projectRoot}/.tmp/seaweedfs/bin/weed`, 'server', '-s3', `-dir=${directory}`],
        ...['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-s3.port.iceberg=0', '-master.telemetry=false'],
        ...['-master.volumeSizeLimitMB=1024', '-volume.max=100', `-s3.config=${directory}/s3.json`],
        ...this.#flags,
      ],
      { logPath: `${directory}/log`, cwd: directory },
    );
    const isReady = async () => {
      await this.client.send(new CreateBucketCommand({ Bucket: BUCKET })).catch(() => {});
      return this.put('ready', 'x'.repeat(4096)).catch(() => false);
    };
    await eventually(`SeaweedFS starts; see ${directory}/log`, isReady, 120_000, 200);
  }

  put(key, body) {
    return this.client.send(new PutObjectCommand({ Bucket: BUCKET, Key: key, Body: body }));
  }

  remove(key) {
    return this.client.send(new DeleteObjectCommand({ Bucket: BUCKET, Key: key }));
  }

  async stop() {
    this.#child.kill('SIGKILL');
    await once(this.#child, 'exit');
    this.client.destroy();
  }
}
