/**
 * Builds placeholder pods, with which the scheduler shows that a member's next pod will fit. A placeholder only sleeps.
 * It has no port and none of a member's claims or labels, so no Service, disruption budget, anti-affinity term or
 * monitor selects it.
 */
import { LABELS, OPERATOR_NAME } from '#api/names.ts';
import { fieldAt, listAt } from '#kube/object.ts';
import {
  type ClusterContext,
  type Manifest,
  ownedMetadata,
  withoutEmpty,
} from '#control/resources/manifest.ts';
import { CONTAINER_SECURITY } from '#control/resources/pod-parts.ts';

/** Quantities by resource name, such as `cpu`. */
export type Quantities = Readonly<Record<string, string>>;

export interface PodResources {
  readonly requests: Quantities;
  readonly limits: Quantities;
}

export interface PlaceholderInputs {
  readonly name: string;
  /** The pod spec of the member's new template. */
  readonly podSpec: unknown;
  /** An image that can be pulled: that of the running pod. */
  readonly image: string;
  readonly priorityClassName: string;
  readonly resources: PodResources;
  /** Node selector terms, of which the node must match one in addition to the member's own constraints. */
  readonly nodeTerms: readonly unknown[];
  /** Ephemeral volumes. The scheduler assigns a node only after they are provisioned. */
  readonly volumes?: readonly unknown[];
}

const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution';
const INHERITED = [
  'serviceAccountName',
  'securityContext',
  'imagePullSecrets',
  'nodeSelector',
  'tolerations',
];

export function placeholderPod(context: ClusterContext, inputs: PlaceholderInputs): Manifest {
  const { name, podSpec, image, priorityClassName, resources, nodeTerms } = inputs;
  const inherited = Object.fromEntries(INHERITED.map((field) => [field, fieldAt(podSpec, field)]));
  const terms = intersection(requiredNodeTerms(podSpec), nodeTerms);
  const required = { nodeAffinity: { [REQUIRED]: { nodeSelectorTerms: terms } } };
  return pod(context, name, {
    ...withoutEmpty({ ...inherited, priorityClassName, volumes: inputs.volumes }),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 0,
    affinity: {
      ...(terms.length === 0 ? {} : required),
      podAntiAffinity: fieldAt(podSpec, 'affinity', 'podAntiAffinity'),
    },
    containers: [
      {
        name: 'placeholder',
        image,
        imagePullPolicy: 'IfNotPresent',
        command: ['sleep', 'infinity'],
        resources,
        securityContext: CONTAINER_SECURITY,
      },
    ],
  });
}

/** Returns the pod that the StatefulSet would create, under another name. It is only for a dry run. */
export function dryRunPod(context: ClusterContext, name: string, set: Manifest): Manifest {
  const template = fieldAt(set, 'spec', 'template') as { metadata: object; spec: object };
  const manifest = pod(context, name, template.spec);
  return { ...manifest, metadata: { ...manifest.metadata, ...template.metadata } };
}

export function requiredNodeTerms(podSpec: unknown): readonly unknown[] {
  return listAt(podSpec, 'affinity', 'nodeAffinity', REQUIRED, 'nodeSelectorTerms');
}

/** Returns a term that selects one node. Unlike `nodeName`, it does not bypass the scheduler. */
export function onNode(node: string): object {
  return { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] };
}

function pod(context: ClusterContext, name: string, spec: object): Manifest {
  const labels = { [LABELS.managedBy]: OPERATOR_NAME, [LABELS.placeholder]: context.name };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: ownedMetadata(context, name, { labels }),
    spec,
  };
}

/** Returns the terms that select the nodes that match both lists. An empty list matches every node. */
function intersection(some: readonly unknown[], others: readonly unknown[]): readonly unknown[] {
  if (some.length === 0 || others.length === 0) return [...some, ...others];
  return some.flatMap((one) =>
    others.map((other) =>
      withoutEmpty({
        matchExpressions: [one, other].flatMap((term) => listAt(term, 'matchExpressions')),
        matchFields: [one, other].flatMap((term) => listAt(term, 'matchFields')),
      }),
    ),
  );
}
