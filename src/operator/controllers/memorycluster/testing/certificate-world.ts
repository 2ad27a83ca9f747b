/**
 * Runs the certificate part of reconciles against an in-memory API server, with real certificates. A member loads its
 * Secrets only when a test calls `load`. The caller must fake `Date`, which `pass` advances.
 */
import { X509Certificate } from 'node:crypto';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { peerTlsSecretName } from '#api/names.ts';
import { KubeClient } from '#kube/client.ts';
import { stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import type { Action, CertificateAction } from '#operator/controllers/memorycluster/actions.ts';
import { memberListOf } from '#operator/controllers/memorycluster/membership/member-list.ts';
import type { Observed, ObservedMember } from '#operator/controllers/memorycluster/observed.ts';
import { plan, type Plan } from '#operator/controllers/memorycluster/plan.ts';
import { CertificateStore } from '#operator/controllers/memorycluster/security/certificates.ts';
import { secretText } from '#operator/controllers/secrets.ts';
import { encoded, type PemIdentity } from '#control/resources/secrets.ts';
import { envWithClient } from './context.ts';
import { CLUSTER_ID, NOW, serving } from './observations.ts';

export const SECRETS = '/api/v1/namespaces/app/secrets';

const CERTIFICATE_ACTIONS: ReadonlySet<string> = new Set([
  'make-ca',
  'rotate-ca',
  'issue',
  'change-signer',
  'request-certificate',
  'withdraw-certificate',
] satisfies CertificateAction['type'][]);

interface Loaded {
  readonly peer: PemIdentity;
  readonly client: PemIdentity;
}

export class CertificateWorld {
  readonly server = new FakeApiServer();
  spec: object = {};
  annotations: Record<string, string> = {};
  /** Changes the observed state before each plan. */
  adjust: (observed: Observed) => Observed = (observed) => observed;
  /** The members that neither respond nor load anything. */
  readonly down = new Set<string>();
  readonly loaded = new Map<string, Loaded>();
  /** The reasons of all Events. */
  readonly events: string[] = [];
  status: MemoryClusterStatus = plan(serving(), NOW).status;
  store!: CertificateStore;
  #client!: KubeClient;
  #configMap: KubeObject | undefined;
  #base: { readonly spec: object; readonly observed: Observed } | undefined;
  #members: readonly string[] = [];
  readonly #setNow: (nowMs: number) => void;

  constructor(setNow: (nowMs: number) => void) {
    this.#setNow = setNow;
  }

  async start(): Promise<void> {
    await this.server.start();
    this.#client = new KubeClient({ config: this.server.config() });
    this.restartOperator();
  }

  async stop(): Promise<void> {
    this.#client.close();
    await this.server.stop();
  }

  restartOperator(): void {
    this.store = new CertificateStore(envWithClient(this.#client), 'cluster.local');
  }

  pass(ms: number): void {
    this.#setNow(Date.now() + ms);
  }

  /** The CAs in the ConfigMap for clients. */
  get published(): string {
    return stringAt(this.#configMap, 'data', 'ca.crt');
  }

  get tlsReady(): MemoryClusterStatus['conditions'][number] | undefined {
    return this.status.conditions.find(({ type }) => type === 'TLSReady');
  }

  secret(name: string): PemIdentity {
    const secret = this.server.object(`${SECRETS}/${name}`) ?? null;
    const [certificate, key, ca] = ['tls.crt', 'tls.key', 'ca.crt'].map((one) =>
      secretText(secret, one),
    );
    return { certificate, key, ca };
  }

  /** Creates the Secret, or replaces its data. */
  putSecret(name: string, { certificate, key, ca }: PemIdentity): void {
    const { metadata = { name, namespace: 'app' } } =
      this.server.object(`${SECRETS}/${name}`) ?? {};
    const data = encoded({ 'tls.crt': certificate, 'tls.key': key, 'ca.crt': ca });
    this.server.put(SECRETS, { apiVersion: 'v1', kind: 'Secret', metadata, data });
  }

  load(members: readonly string[] = this.#members): void {
    for (const name of members.filter((one) => !this.down.has(one))) {
      const peer = this.secret(peerTlsSecretName('shop', name));
      this.loaded.set(name, { peer, client: this.secret('shop-tls') });
    }
  }

  /** Reconciles `count` times. After each, the members load their Secrets and `ms` pass. */
  async run(count: number, ms = 3000): Promise<void> {
    for (let round = 0; round < count; round++) {
      await this.reconcile();
      this.load();
      this.pass(ms);
    }
  }

  async reconcile(): Promise<Plan> {
    const base = this.adjust(this.#serving());
    if (!base.cluster.ok) throw new Error('the spec cannot be read');
    const { spec } = base.cluster.value;
    const live = new Map(base.live);
    if (this.#configMap !== undefined) live.set('ConfigMap/shop-ca', this.#configMap);
    const members = memberListOf(base, spec);
    this.#members = members.map(({ name }) => name);
    const holders = { members, addresses: { all: [], deferred: [] }, live };
    const observed: Observed = {
      ...base,
      live,
      object: {
        ...base.object,
        metadata: { ...base.object.metadata, annotations: this.annotations },
      },
      previous: { ...this.status, clusterId: CLUSTER_ID },
      certificates: await this.store.state(base.object, spec, holders),
      members: new Map([...base.members].map(([name, one]) => [name, this.#report(one)])),
    };
    const planned = plan(observed, new Date().toISOString());
    for (const action of planned.actions) {
      if (action.type === 'apply' && action.manifest.metadata.name === 'shop-ca') {
        this.#configMap = action.manifest;
      }
      if (isCertificateAction(action) && planned.context !== null) {
        await this.store.perform(planned.context, action, holders);
      }
    }
    this.status = planned.status;
    this.events.push(...planned.events.map(({ reason }) => reason));
    return planned;
  }

  #serving(): Observed {
    const { spec } = this;
    if (this.#base?.spec !== spec) this.#base = { spec, observed: serving({ spec }) };
    return this.#base.observed;
  }

  #report(member: ObservedMember): ObservedMember {
    const loaded = this.loaded.get(member.name);
    if (member.status === null || loaded === undefined || this.down.has(member.name)) {
      return { ...member, status: null };
    }
    const [peerNotAfter, clientNotAfter] = [loaded.peer, loaded.client].map(({ certificate }) =>
      certificate === '' ? '' : new X509Certificate(certificate).validToDate.toISOString(),
    );
    const certificates = { peerNotAfter, clientNotAfter };
    return { ...member, status: { ...member.status, certificates } };
  }
}

function isCertificateAction(action: Action): action is CertificateAction {
  return CERTIFICATE_ACTIONS.has(action.type);
}
