/** Declares `spec.external`, which gives clients outside Kubernetes access to a cluster, and its rules. */
import { OPEN_ACCESS } from './acl.ts';
import { annotations, labels } from './schema/blocks.ts';
import { orEmpty, type Rule, rule } from './schema/rules.ts';
import { choice, defaulted, list, object, present, required, text } from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

export const external = object(
  'Access for clients outside Kubernetes, through one bootstrap Service and one Service for each data member. Requires TLS and an ACL.',
  {
    type: required(choice('The type of the external Services.', ['NodePort', 'LoadBalancer'])),
    hostTemplate: defaulted(
      text(
        'The host name that clients use, such as {member}.db.example.com. {member} is the name of the member, or of the ' +
          'cluster for the bootstrap Service. {cluster} and {namespace} are also replaced. If unset, clients use the ' +
          'address of the node or load balancer.',
        { maxLength: 253 },
      ),
      '',
    ),
    labels: labels('Labels that are added to the external Services.'),
    annotations: annotations(
      'Annotations that are added to the external Services. Values can contain the placeholders of hostTemplate, and ' +
        '{host} for its result.',
    ),
    loadBalancerClass: defaulted(
      text('The load balancer implementation. Kubernetes cannot change it on existing Services.', {
        maxLength: 317,
      }),
      '',
    ),
    loadBalancerSourceRanges: present(
      list(
        'The client addresses that the load balancers accept. If empty, they accept all.',
        text('A CIDR, such as 203.0.113.0/24.', {
          maxLength: 49,
          pattern: '^[0-9a-fA-F:.]+/[0-9]{1,3}$',
        }),
        100,
      ),
    ),
    externalTrafficPolicy: choice(
      'The policy of the load balancers. Local preserves client addresses. If unset, Kubernetes uses Cluster.',
      ['Cluster', 'Local'],
    ),
  },
);

export type ExternalSpec = ValueOf<typeof external>;

/** The fields of a MemoryCluster spec that the rules read. */
interface Spec {
  readonly external?: ExternalSpec;
  readonly tlsEnabled: boolean;
  readonly aclName: string;
}

const PLACEHOLDER = '[{](member|cluster|namespace)[}]';
const LABEL = `([a-z0-9]|${PLACEHOLDER})(-*([a-z0-9]|${PLACEHOLDER}))*`;
const TEMPLATE_PATTERN = `^(${LABEL}([.]${LABEL})*)?$`;
const TEMPLATE = new RegExp(TEMPLATE_PATTERN);

/** Replaces each `{name}` that `values` has. Other text in braces is kept, because an annotation may contain JSON. */
export function withPlaceholders(template: string, values: ReadonlyMap<string, string>): string {
  return template.replace(/\{([a-z]+)\}/g, (all, name: string) => values.get(name) ?? all);
}

export function isProtected({ external, tlsEnabled, aclName }: Spec): boolean {
  return external === undefined || (tlsEnabled && aclName !== OPEN_ACCESS);
}

function protectedCel(spec: string): string {
  return `(!has(${spec}.external) || (${spec}.tlsEnabled && ${spec}.aclName != '${OPEN_ACCESS}'))`;
}

const HOST_TEMPLATE = ['external', 'hostTemplate'];
const TEMPLATE_CEL = orEmpty('self', HOST_TEMPLATE);

/**
 * Released versions accepted any `external` and ignored it. An object that already violates S19 or S20 can therefore
 * still be updated, and the operator exposes nothing for it.
 */
export const externalRules: readonly Rule<Spec>[] = [
  rule({
    id: 'S19',
    name: 'ExternalNeedsAuthentication',
    field: 'external',
    cel: protectedCel('self'),
    message: 'external requires tlsEnabled: true and an aclName other than open-access',
    onlyWhenWritten: true,
    check: isProtected,
    exemption: { cel: `!${protectedCel('oldSelf.value()')}`, check: (_, old) => !isProtected(old) },
  }),
  rule({
    id: 'S20',
    name: 'ExternalHost',
    field: 'external.hostTemplate',
    cel:
      "!has(self.external) || !has(self.external.hostTemplate) || self.external.hostTemplate == '' || " +
      `(self.external.hostTemplate.matches('${TEMPLATE_PATTERN}') && ` +
      "(self.external.type == 'NodePort' || self.external.hostTemplate.contains('{member}')))",
    message:
      'external.hostTemplate must be a lower-case host name whose only placeholders are {member}, {cluster} and ' +
      '{namespace}; with LoadBalancer, it must contain {member}',
    onlyWhenWritten: true,
    check: ({ external }) =>
      external === undefined ||
      external.hostTemplate === '' ||
      (TEMPLATE.test(external.hostTemplate) &&
        (external.type === 'NodePort' || external.hostTemplate.includes('{member}'))),
    exemption: {
      cel:
        'has(oldSelf.value().external) && oldSelf.value().external.type == self.external.type && ' +
        `${TEMPLATE_CEL} == ${orEmpty('oldSelf.value()', HOST_TEMPLATE)}`,
      check: ({ external }, old) =>
        external?.type === old.external?.type &&
        external?.hostTemplate === old.external?.hostTemplate,
    },
  }),
  rule({
    id: 'S21',
    name: 'LoadBalancerFields',
    field: 'external',
    cel:
      "!has(self.external) || self.external.type == 'LoadBalancer' || " +
      `(${orEmpty('self', ['external', 'loadBalancerClass'])} == '' && !has(self.external.externalTrafficPolicy) && ` +
      '(!has(self.external.loadBalancerSourceRanges) || self.external.loadBalancerSourceRanges.size() == 0))',
    message:
      'loadBalancerClass, loadBalancerSourceRanges and externalTrafficPolicy require external.type: LoadBalancer',
    onlyWhenWritten: true,
    check: ({ external }) =>
      external?.type !== 'NodePort' ||
      (external.loadBalancerClass === '' &&
        external.externalTrafficPolicy === undefined &&
        external.loadBalancerSourceRanges.length === 0),
  }),
];
