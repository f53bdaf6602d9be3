import { lookup } from 'node:dns/promises';
import { readFileSync } from 'node:fs';
import { errorOf } from '../../common/base/error-of.ts';
import { bracketed } from '../../common/base/format.ts';
import type { StopVerdict } from '../../server/health/ensemble/safe-to-stop.ts';
import type { Observation, PodState, Workload } from './stop-plan.ts';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const TIMEOUT_MS = 5_000;

export interface PodName {
  readonly set: string;
  readonly ordinal: number;
}

/** The fields that are read from a Pod, a StatefulSet or a Namespace. */
interface ApiObject {
  readonly metadata: {
    readonly generation?: number;
    readonly deletionTimestamp?: string;
    readonly deletionGracePeriodSeconds?: number;
    readonly labels?: Record<string, string>;
  };
  readonly spec: { readonly replicas?: number };
  readonly status: {
    readonly observedGeneration?: number;
    readonly updateRevision?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

interface Reply {
  readonly status: number;
  readonly body: string;
}

/** Reads what a `StopPlan` needs from the local server and the Kubernetes API. */
export class PodObserver {
  /** Why the API could not be read in the last round. */
  apiError: string | null = null;
  private readonly pod: PodName;
  private readonly httpPort: number;
  /** The other ready voters that were terminating in the last round. */
  private terminating: readonly PodState[] = [];

  constructor(pod: PodName, httpPort: number) {
    this.pod = pod;
    this.httpPort = httpPort;
  }

  async observe(): Promise<Observation> {
    // First, so that a slow answer does not outdate the verdict.
    const notCountedBy = await this.notCountedBy();
    const verdict = await this.verdict();
    const isServing = !!verdict?.ready.length || (await this.ask('/readyz'))?.status === 200;
    const ids = [...(verdict?.ready ?? []), ...(verdict?.notReady ?? []).map(({ id }) => id)];
    try {
      const workload = await this.workload(Math.max(this.pod.ordinal + 1, ...ids));
      this.apiError = null;
      this.terminating = workload.pods.filter(
        ({ ordinal, deletedAt }) =>
          deletedAt !== null && verdict?.ready.includes(ordinal + 1) === true,
      );
      return { verdict, isServing, workload, notCountedBy };
    } catch (error) {
      this.apiError = errorOf(error).message;
      const isDeleted = await lookup(this.service).then(
        () => false,
        ({ code }) => code === 'ENOTFOUND',
      );
      return { verdict, isServing, workload: isDeleted ? 'service-deleted' : 'unknown' };
    }
  }

  private get service(): string {
    return `${this.pod.set}-headless`;
  }

  private async verdict(): Promise<StopVerdict | null> {
    const verdict = await this.askVerdict();
    return verdict && this.withOlderVoters(verdict);
  }

  private async notCountedBy(): Promise<number[]> {
    const ownId = this.pod.ordinal + 1;
    const ids = this.terminating.map(async ({ ordinal }) => {
      const verdict = await this.askVerdict(this.hostOf(ordinal));
      return verdict?.notReady.some(({ id }) => id === ownId) ? [ordinal + 1] : [];
    });
    return (await Promise.all(ids)).flat();
  }

  private async askVerdict(host?: string): Promise<StopVerdict | null> {
    const reply = await this.ask('/safe-to-stop', host);
    const verdict = reply?.body.startsWith('{') ? JSON.parse(reply.body) : null;
    return Array.isArray(verdict?.notReady) ? verdict : null;
  }

  private hostOf(ordinal: number): string {
    return `${this.pod.set}-${ordinal}.${this.service}`;
  }

  /** Versions without the route do not report to their peers either, so their probe must do. */
  private async withOlderVoters(verdict: StopVerdict): Promise<StopVerdict> {
    const missing = verdict.notReady.map(({ id }) => id);
    if (verdict.safe || missing.length === 0) return verdict;
    for (const id of missing) {
      const host = this.hostOf(id - 1);
      const status = (await this.ask('/safe-to-stop', host))?.status;
      if (status !== 404 || (await this.ask('/readyz', host))?.status !== 200) return verdict;
    }
    const ready = [...verdict.ready, ...missing];
    const message = 'all other voters are ready';
    return { safe: true, code: 'quorum-remains', message, ready, notReady: [] };
  }

  /** Like the kubelet's probes, this sends no secret and does not verify a certificate. */
  private ask(path: string, host = '127.0.0.1'): Promise<Reply | null> {
    const target = `${host}:${this.httpPort}${path}`;
    return get(`http://${target}`)
      .catch(() => get(`https://${target}`, { rejectUnauthorized: false }))
      .catch(() => null);
  }

  private async workload(voterIdMax: number): Promise<Workload> {
    const namespace = `namespaces/${readFileSync(`${ACCOUNT}/namespace`, 'utf8').trim()}`;
    const [space, found] = await Promise.all([
      getObject(`api/v1/${namespace}`),
      getObject(`apis/apps/v1/${namespace}/statefulsets/${this.pod.set}`),
    ]);
    const set = found?.metadata.deletionTimestamp === undefined ? found : null;
    const replicas = set?.spec.replicas ?? null;
    const isCurrent = set?.status.observedGeneration === set?.metadata.generation;
    const revision = isCurrent ? set?.status.updateRevision : undefined;
    const pods = await Promise.all(
      Array.from({ length: Math.max(voterIdMax, replicas ?? 0) }, async (_, ordinal) => {
        const pod = await getObject(`api/v1/${namespace}/pods/${this.pod.set}-${ordinal}`);
        return pod === null ? [] : [podState(ordinal, pod, revision)];
      }),
    );
    const isNamespaceDeleted = space?.metadata.deletionTimestamp !== undefined;
    return { replicas, isNamespaceDeleted, pods: pods.flat() };
  }
}

function podState(ordinal: number, pod: ApiObject, revision: string | undefined): PodState {
  const { deletionTimestamp: deadline, deletionGracePeriodSeconds = 0, labels } = pod.metadata;
  const isReady = pod.status.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
  return {
    ordinal,
    deletedAt: deadline ? Date.parse(deadline) / 1000 - deletionGracePeriodSeconds : null,
    isRolledOut: isReady && labels?.['controller-revision-hash'] === revision,
  };
}

async function getObject(path: string): Promise<ApiObject | null> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  if (!host) throw new Error('KUBERNETES_SERVICE_HOST is not set');
  const origin = `https://${bracketed(host)}:${port}`;
  const { status, body } = await get(`${origin}/${path}`, {
    ca: readFileSync(`${ACCOUNT}/ca.crt`),
    headers: { authorization: `Bearer ${readFileSync(`${ACCOUNT}/token`, 'utf8').trim()}` },
  });
  if (status === 404) return null;
  if (status !== 200) throw new Error(`GET /${path} returned status ${status}`);
  return JSON.parse(body);
}

/** `fetch` takes no CA. The modules load here so that other commands start without them. */
function get(url: string, options: object = {}): Promise<Reply> {
  const http = url.startsWith('https')
    ? process.getBuiltinModule('node:https')
    : process.getBuiltinModule('node:http');
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const request = http.get(url, { ...options, signal }, (response) => {
      let body = '';
      response.setEncoding('utf8').on('error', reject);
      response.on('data', (chunk: string) => {
        body += chunk;
      });
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
    });
    request.on('error', reject);
  });
}
