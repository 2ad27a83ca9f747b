/** Maps the resource kinds to the paths of their pages. Every path starts with the namespace. */
import type { Kind } from '#api/kinds.ts';
import type { ObjectName } from '#console/protocol/objects.ts';

/** The path segment for all namespaces. It is not a valid name. */
export const ALL_NAMESPACES = '_all';

export const SECTIONS: Readonly<Record<Kind, { path: string; title: string }>> = {
  MemoryCluster: { path: 'clusters', title: 'Clusters' },
  Snapshot: { path: 'backups', title: 'Backups' },
  User: { path: 'users', title: 'Users' },
  ACL: { path: 'acls', title: 'ACLs' },
  ParameterGroup: { path: 'parameter-groups', title: 'Parameter groups' },
  SubnetGroup: { path: 'subnet-groups', title: 'Subnet groups' },
};

export const SECTION_KINDS = Object.keys(SECTIONS) as readonly Kind[];

export function listPath(kind: Kind, namespace: string): string {
  return `/${encodeURIComponent(namespace || ALL_NAMESPACES)}/${SECTIONS[kind].path}`;
}

export function createPath(kind: Kind, namespace: string): string {
  return `${listPath(kind, namespace)}/_new`;
}

export function objectPath(kind: Kind, { namespace, name }: ObjectName, page = ''): string {
  return `${listPath(kind, namespace)}/${name}${page && `/${page}`}`;
}
