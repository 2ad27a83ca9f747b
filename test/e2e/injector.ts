/**
 * Runs an admission webhook that adds a sidecar to Holdfast's pods in one namespace, as a service mesh does. The
 * sidecar is the first container and never exits by itself. A pod with the label `sidecar: native` gets a native
 * sidecar.
 */
import { eventually } from '#base/testing/eventually.ts';
import { createCa, issue } from '#control/pki/certificate.ts';
import { ClientPod } from './client-pod.ts';
import type { Namespace } from './cluster.ts';
import { holdfastImage } from './images.ts';
import { kubectl } from './shell.ts';

const NAME = 'holdfast-e2e-injector';
const PORT = 8443;
export const SIDECAR = 'a-proxy';

const SERVER = `
const { CERT: cert, KEY: key, SIDECAR } = process.env;
require('node:https').createServer({ cert, key }, async (input, output) => {
  const { request, ...review } = await require('node:stream/consumers').json(input);
  const sidecar = JSON.parse(SIDECAR);
  const change = request.object.metadata.labels.sidecar === 'native'
    ? { op: 'add', path: '/spec/initContainers', value: [{ ...sidecar, restartPolicy: 'Always' }] }
    : { op: 'add', path: '/spec/containers/0', value: sidecar };
  const patch = btoa(JSON.stringify([change]));
  const response = { uid: request.uid, allowed: true, patchType: 'JSONPatch', patch };
  output.setHeader('content-type', 'application/json');
  output.end(JSON.stringify({ ...review, response }));
}).listen(${PORT});
process.stdin.once('data', () => process.exit());
`;

/** Resolves when pods are being injected. Returns the function that removes the webhook. */
export async function startInjector(namespace: Namespace): Promise<() => Promise<void>> {
  const pod = await ClientPod.start(namespace, { name: 'injector', caConfigMap: '' });
  const address = String((await namespace.get('pod', pod.name)).status?.['podIP']);
  const ca = await createCa(NAME);
  const { certificate, key } = await issue({ ca, commonName: NAME, ipAddresses: [address] });
  const sidecar = {
    name: SIDECAR,
    image: holdfastImage(),
    imagePullPolicy: 'IfNotPresent',
    command: ['sh', '-c', 'trap exit TERM; sleep infinity & wait'],
    resources: { requests: { cpu: '1m' }, limits: { cpu: '100m' } },
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  const environment = { CERT: certificate, KEY: key, SIDECAR: JSON.stringify(sidecar) };
  const server = pod.start(['node', '--input-type=commonjs', '--eval', SERVER], environment);
  const managed = { 'app.kubernetes.io/managed-by': 'holdfast-operator' };
  await namespace.apply({
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'MutatingWebhookConfiguration',
    metadata: { name: NAME },
    webhooks: [
      {
        name: 'injector.e2e.holdfast.dev',
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        clientConfig: { url: `https://${address}:${PORT}`, caBundle: btoa(ca.certificate) },
        namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace.name } },
        objectSelector: { matchLabels: managed },
        rules: [
          { operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] },
        ],
      },
    ],
  });
  await eventually('the webhook injects its sidecar', 60_000, async () => {
    const { spec } = await namespace.get('pod', pod.name);
    const probe = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'probe', labels: managed },
      spec,
    };
    const words = ['-n', namespace.name, 'create', '--dry-run=server', '-o', 'json', '-f', '-'];
    return (await kubectl(words, { input: JSON.stringify(probe) })).includes(SIDECAR) || undefined;
  });
  return async () => {
    await kubectl(['delete', 'mutatingwebhookconfiguration', NAME, '--ignore-not-found']);
    await server.stop();
  };
}
