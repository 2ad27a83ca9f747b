/** Selects the page for the current path. */
import type { ReactNode } from 'react';
import { useRoute } from 'wouter';
import { ClusterPage } from '#console/ui/cluster/cluster-page.tsx';
import { ClustersPage } from '#console/ui/clusters/clusters-page.tsx';
import { Page } from '#console/ui/components/page.tsx';
import {
  BackUpPage,
  CreatePage,
  RestorePage,
  RestoreToTimePage,
  UpdatePage,
} from '#console/ui/forms/form-pages.tsx';
import { ListPage } from '#console/ui/resources/list-page.tsx';
import { ObjectPage } from '#console/ui/resources/object-page.tsx';
import type { ObjectId } from '#management/model/objects/change.ts';
import { SECTION_KINDS, SECTIONS } from './paths.ts';

interface Props {
  /** '' for all namespaces. */
  readonly namespace: string;
  readonly defaultNamespace: string;
}

export function Routes({ namespace, defaultNamespace }: Props): ReactNode {
  const [, parameters] = useRoute<Partial<Record<'section' | 'name' | 'page' | 'time', string>>>(
    '/:namespace/:section/:name?/:page?/:time?',
  );
  const { section, name, page, time } = parameters ?? {};
  const kind = SECTION_KINDS.find((one) => SECTIONS[one].path === section);
  const createIn = namespace || defaultNamespace;
  if (kind === undefined)
    return <Page title="Page not found">Choose a page in the navigation.</Page>;
  if (name === '_new') return <CreatePage key={kind} kind={kind} namespace={createIn} />;
  if (kind === 'MemoryCluster' && name !== undefined && page === 'restore')
    return <RestoreToTimePage key={`${name}/${time}`} cluster={{ namespace, name }} time={time} />;
  if (name !== undefined)
    return <ObjectRoutes key={`${kind}/${name}`} id={{ kind, namespace, name }} page={page} />;
  if (kind === 'MemoryCluster') return <ClustersPage namespace={namespace} createIn={createIn} />;
  return <ListPage key={kind} kind={kind} namespace={namespace} createIn={createIn} />;
}

function ObjectRoutes({ id, page }: { id: ObjectId; page: string | undefined }): ReactNode {
  const { kind, ...objectName } = id;
  if (page === 'edit') return <UpdatePage key={page} id={id} verb="Edit" />;
  if (kind === 'Snapshot' && page === 'restore') return <RestorePage backup={objectName} />;
  if (kind !== 'MemoryCluster') return <ObjectPage id={id} />;
  if (page === 'scale') return <UpdatePage key={page} id={id} verb="Scale" />;
  if (page === 'back-up') return <BackUpPage cluster={objectName} />;
  return <ClusterPage id={objectName} tab={page} />;
}
