/** Lists the actions that a front end offers, and the Kubernetes permission that each requires. */
import { GROUP, type Kind, KINDS } from '#api/kinds.ts';

const WRITE_VERBS = ['create', 'patch', 'delete'] as const;

export type Action =
  | `${(typeof WRITE_VERBS)[number]} ${Kind}`
  | 'create Secret'
  | 'failover'
  | 'restart'
  | 'logs'
  | 'history'
  | 'data';

/** The reason for each action that the caller cannot take. */
export type Denials = Readonly<Partial<Record<Action, string>>>;

export interface NamedObject {
  readonly kind: Kind;
  readonly name: string;
}

/** The `resourceAttributes` of an access review. */
export interface Permission {
  readonly namespace: string;
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
  readonly subresource?: string;
  readonly name?: string;
}

/** Returns one entry for each permission of each action. A role may grant changes of `object` alone. */
export function requiredPermissions(
  namespace: string,
  object?: NamedObject,
): readonly (readonly [Action, Permission])[] {
  const custom = (verb: string, kind: Kind): Permission => ({
    namespace,
    verb,
    group: GROUP,
    resource: KINDS[kind].plural,
    ...(object?.kind === kind && verb !== 'create' ? { name: object.name } : {}),
  });
  const pods = { namespace, group: '', resource: 'pods' };
  return [
    ...Object.values(KINDS).flatMap(({ kind }) =>
      WRITE_VERBS.map((verb) => [`${verb} ${kind}`, custom(verb, kind)] as const),
    ),
    ['create Secret', { namespace, verb: 'create', group: '', resource: 'secrets' }],
    ['failover', custom('patch', 'MemoryCluster')],
    ['restart', custom('patch', 'MemoryCluster')],
    ['logs', { ...pods, verb: 'get', subresource: 'log' }],
    ['history', { namespace, verb: 'get', group: '', resource: 'secrets' }],
    ['history', { namespace, verb: 'create', group: 'batch', resource: 'jobs' }],
    // A WebSocket starts with a GET request. Recent API servers also check `create`.
    ['data', { ...pods, verb: 'get', subresource: 'portforward' }],
    ['data', { ...pods, verb: 'create', subresource: 'portforward' }],
  ];
}

export function describeMissing(permission: Permission): string {
  const { namespace, verb, group, resource, subresource } = permission;
  const what = `${resource}${group && `.${group}`}${subresource ? `/${subresource}` : ''}`;
  const where = namespace === '' ? 'all namespaces' : `namespace ${namespace}`;
  return `You lack permission to ${verb} ${what} in ${where}.`;
}
