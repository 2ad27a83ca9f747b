/** Selects the page for the current path. */
import type { ReactNode } from 'react';
import { Route, Switch } from 'wouter';
import { ClusterPage } from '#console/ui/cluster/cluster-page.tsx';
import { ClustersPage } from '#console/ui/clusters/clusters-page.tsx';
import { Page } from '#console/ui/components/page.tsx';

interface Props {
  /** '' for all namespaces. */
  readonly namespace: string;
  readonly defaultNamespace: string;
}

export function Routes({ namespace, defaultNamespace }: Props): ReactNode {
  return (
    <Switch>
      <Route path="/:namespace/clusters">
        <ClustersPage namespace={namespace} createIn={namespace || defaultNamespace} />
      </Route>
      <Route path="/:namespace/clusters/:name/:tab?">
        {({ name, tab }) => <ClusterPage key={name} id={{ namespace, name }} tab={tab} />}
      </Route>
      <Route>
        <Page title="Page not found">Choose a page in the navigation.</Page>
      </Route>
    </Switch>
  );
}
