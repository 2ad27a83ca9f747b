/**
 * The backend on Kubernetes. Every request for an object impersonates the caller's ServiceAccount. The gateway uses its
 * own identity only for TokenReviews.
 */
import { METRICS_PORT, memberHost, memberServiceName, serviceHost } from '#api/names.ts';
import { KubeClient, type RequestInput, type ServerAccess } from '#kube/client.ts';
import { ApiError, errorCode } from '#kube/errors.ts';
import { fieldAt, listAt, stringAt } from '#kube/object.ts';
import { listEvents } from '#management/events.ts';
import { type Caller, GATEWAY_AUDIENCE, subjectOf } from './auth/identity.ts';
import type { Backend } from './backend.ts';
import { accessDenied, unavailable } from './protocol/fault.ts';

export interface KubernetesOptions
  extends Pick<Backend, 'tables' | 'backups' | 'reclaimPolicy' | 'accessKey' | 'sessionSecret'> {
  readonly config: ServerAccess;
  readonly clusterDomain: string;
}

const DEADLINE_MS = 10_000;

export function kubernetesBackend({ config, clusterDomain, ...rest }: KubernetesOptions): Backend {
  const client = new KubeClient({ config, userAgent: 'holdfast-gateway' });
  const storeFor = (caller: Caller): KubeClient => new CallerClient(config, client, caller);
  return {
    ...rest,
    storeFor,
    listEvents: (caller) => listEvents(storeFor(caller), caller.namespace),
    reviewToken: (token) => reviewToken(client, token),
    clientHost: (namespace, member) =>
      serviceHost(memberServiceName(member), { namespace, clusterDomain }),
    metricsAddress: (namespace, name, member) => ({
      host: memberHost({ name, namespace, clusterDomain }, member),
      port: METRICS_PORT,
    }),
  };
}

/** Sends requests as one caller, over the connections of the shared client. */
class CallerClient extends KubeClient {
  readonly #shared: KubeClient;
  readonly #subject: string;

  constructor(config: ServerAccess, shared: KubeClient, caller: Caller) {
    super({ config });
    this.#shared = shared;
    this.#subject = subjectOf(caller);
  }

  override text(input: RequestInput): Promise<string> {
    // Without strict validation, an older CRD would drop fields silently.
    const writes = input.method === 'POST' || input.method === 'PATCH';
    const query = { ...input.query, ...(writes ? { fieldValidation: 'Strict' } : {}) };
    return send(this.#shared, { ...input, query, impersonate: this.#subject });
  }
}

async function send(client: KubeClient, input: RequestInput): Promise<string> {
  try {
    return await client.text({ ...input, deadlineMs: DEADLINE_MS });
  } catch (error) {
    if (!(error instanceof ApiError)) {
      throw unavailable(`the Kubernetes API server is unreachable (${errorCode(error)})`);
    }
    // A proxy, or an API server without the CRD, also returns 404. Only a 404 that names the object proves its absence.
    if (error.status === 404 && error.objectName === '') {
      throw unavailable(`the Kubernetes API server does not serve ${input.path}: check the CRDs`);
    }
    // The API server reports the denied verb only in its message.
    if (error.status === 403 && error.message.includes('cannot impersonate')) {
      throw accessDenied(
        `${input.impersonate} may not use the gateway: add it to the chart value gateway.callers`,
      );
    }
    throw error;
  }
}

async function reviewToken(client: KubeClient, token: string): Promise<string | null> {
  const apiVersion = 'authentication.k8s.io/v1';
  const body = { apiVersion, kind: 'TokenReview', spec: { token, audiences: [GATEWAY_AUDIENCE] } };
  const path = `/apis/${apiVersion}/tokenreviews`;
  const status = fieldAt(JSON.parse(await send(client, { method: 'POST', path, body })), 'status');
  const isValid =
    fieldAt(status, 'authenticated') === true &&
    listAt(status, 'audiences').includes(GATEWAY_AUDIENCE);
  return isValid ? stringAt(status, 'user', 'username') : null;
}
