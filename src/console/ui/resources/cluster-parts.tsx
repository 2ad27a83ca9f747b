/** The parts of the cluster page that show and change custom resources. */
import { Badge, Group, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { isBuiltInAcl, OPEN_ACCESS } from '#api/acl.ts';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { RestartAction } from '#console/ui/cluster/operations.tsx';
import type { TabProps } from '#console/ui/cluster/tab.ts';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { Empty, Loaded } from '#console/ui/components/states.tsx';
import type { Access } from '#management/model/access.ts';
import { BackUpAction, DeleteAction, UpdateAction } from './actions.tsx';
import { Configuration } from './object-page.tsx';
import { ObjectLink, ObjectTable, PropertyText, ReadinessBadge } from './object-table.tsx';

export function ClusterActions({ id }: { id: ObjectName }): ReactNode {
  const object = { ...id, kind: 'MemoryCluster' } as const;
  return (
    <>
      <UpdateAction id={object} verb="Scale" />
      <UpdateAction id={object} verb="Edit" />
      <BackUpAction id={id} />
      <RestartAction id={id} />
      <DeleteAction id={object} />
    </>
  );
}

export function BackupsTab({ id: { namespace, name } }: TabProps): ReactNode {
  const query = useRead('objects', { kind: 'Snapshot', namespace, cluster: name });
  return (
    <Loaded query={query}>
      {(backups) =>
        backups.length === 0 ? (
          <Empty title="No backups yet">Choose Back up to create one.</Empty>
        ) : (
          <ObjectTable objects={backups} />
        )
      }
    </Loaded>
  );
}

export function ConfigurationTab({ id }: TabProps): ReactNode {
  const query = useRead('object', { ...id, kind: 'MemoryCluster' });
  return <Loaded query={query}>{(object) => <Configuration object={object} />}</Loaded>;
}

export function UsersTab({ id }: TabProps): ReactNode {
  const query = useRead('clusterUsers', id);
  return (
    <Loaded query={query}>{(access) => <Users access={access} namespace={id.namespace} />}</Loaded>
  );
}

function Users({ access, namespace }: { access: Access; namespace: string }): ReactNode {
  if (access.acl === OPEN_ACCESS) {
    return (
      <Empty title="Open access">
        Every client that can reach this cluster has full access without a password. To require a
        login, edit the cluster and select an ACL.
      </Empty>
    );
  }
  return (
    <>
      <Group gap="xs">
        <Text size="sm">ACL</Text>
        {isBuiltInAcl(access.acl) ? (
          access.acl
        ) : (
          <ObjectLink id={{ kind: 'ACL', namespace, name: access.acl }} />
        )}
        {access.inForce ? (
          <Badge color="teal">Applied</Badge>
        ) : (
          <Badge color="yellow">Not fully applied</Badge>
        )}
      </Group>
      <DataTable
        label="Users of the cluster"
        rows={access.users}
        columns={{
          Name: ({ name }) =>
            isBuiltInAcl(access.acl) ? name : <ObjectLink id={{ kind: 'User', namespace, name }} />,
          Status: ({ ready, message }) =>
            ready ? <ReadinessBadge readiness="Ready" /> : <PropertyText text={message} />,
          Permissions: ({ may }) => <PropertyText text={may} />,
          Passwords: ({ passwords }) => passwords,
        }}
      />
      <Text size="sm" c="dimmed" className="user-text">
        {access.notes.join('\n')}
      </Text>
    </>
  );
}
