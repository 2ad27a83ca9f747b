/** The pages that create, edit, scale, back up and restore. They differ only in their fields and initial values. */
import { Stack } from '@mantine/core';
import type { ReactNode } from 'react';
import { KINDS, type Kind } from '#api/kinds.ts';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { Page } from '#console/ui/components/page.tsx';
import { ErrorAlert, Loading } from '#console/ui/components/states.tsx';
import { ArchiveSummary } from '#console/ui/recovery/archive-summary.tsx';
import { NOUNS } from '#console/ui/resources/nouns.ts';
import { listPath, objectPath } from '#console/ui/shell/paths.ts';
import type { ObjectId } from '#management/model/objects/change.ts';
import { ChangeForm } from './change-form.tsx';
import { LAYOUTS, RESTORE_LAYOUT, RESTORE_TO_TIME_LAYOUT, SCALE_LAYOUT } from './layouts.ts';

const RESTORE_NOTE = 'A restore creates a new cluster. Existing clusters are not modified.';
const NEW_USER = { accessString: 'on ~* &* +@all', authenticationMode: { type: 'password' } };

export function CreatePage({ kind, namespace }: { kind: Kind; namespace: string }): ReactNode {
  const spec = kind === 'User' ? NEW_USER : {};
  return (
    <Page title={`Create ${NOUNS[kind]}`} description={KINDS[kind].description}>
      <ChangeForm
        initial={{ kind, namespace, name: '', spec, operation: { type: 'create' } }}
        layout={LAYOUTS[kind]}
        cancelPath={listPath(kind, namespace)}
      />
    </Page>
  );
}

export function UpdatePage({ id, verb }: { id: ObjectId; verb: 'Edit' | 'Scale' }): ReactNode {
  // The previous page may have left an older version in the cache.
  const { data, error, isFetchedAfterMount } = useRead('object', id, false);
  return (
    <Page title={`${verb} ${id.name}`} description="Nothing changes until you review and apply.">
      <ErrorAlert error={error} />
      {!isFetchedAfterMount && <Loading />}
      {isFetchedAfterMount && data !== undefined && (
        <ChangeForm
          initial={{ ...id, spec: data.spec, operation: { type: 'update', version: data.version } }}
          layout={verb === 'Scale' ? SCALE_LAYOUT : LAYOUTS[id.kind]}
          cancelPath={objectPath(id.kind, id)}
        />
      )}
    </Page>
  );
}

export function BackUpPage({ cluster }: { cluster: ObjectName }): ReactNode {
  const { namespace, name: clusterName } = cluster;
  return (
    <Page title={`Back up ${clusterName}`} description={KINDS.Snapshot.description}>
      <ChangeForm
        initial={{
          kind: 'Snapshot',
          namespace,
          name: backupName(clusterName),
          spec: { clusterName },
          operation: { type: 'create' },
        }}
        layout={LAYOUTS.Snapshot}
        cancelPath={objectPath('MemoryCluster', cluster)}
      />
    </Page>
  );
}

export function RestorePage({ backup }: { backup: ObjectName }): ReactNode {
  const { namespace, name: snapshotName } = backup;
  return (
    <Page title={`Restore ${snapshotName}`} description={RESTORE_NOTE}>
      <ChangeForm
        initial={{
          kind: 'MemoryCluster',
          namespace,
          name: '',
          spec: {},
          operation: { type: 'restore', snapshotName },
        }}
        layout={RESTORE_LAYOUT}
        cancelPath={objectPath('Snapshot', backup)}
      />
    </Page>
  );
}

export function RestoreToTimePage({
  cluster,
  time,
}: {
  cluster: ObjectName;
  time: string | undefined;
}): ReactNode {
  const { namespace, name: clusterName } = cluster;
  const archive = useRead('cluster', cluster).data?.pointInTimeRecovery;
  return (
    <Page title={`Restore ${clusterName} to a time`} description={RESTORE_NOTE}>
      <Stack maw={860}>{archive && <ArchiveSummary archive={archive} />}</Stack>
      <ChangeForm
        initial={{
          kind: 'MemoryCluster',
          namespace,
          name: '',
          spec: { restoreFrom: { time } },
          operation: { type: 'restore', clusterName },
        }}
        layout={RESTORE_TO_TIME_LAYOUT}
        cancelPath={objectPath('MemoryCluster', cluster, 'recovery')}
      />
    </Page>
  );
}

function backupName(clusterName: string): string {
  const time = new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-');
  return `${clusterName}-${time}`;
}
