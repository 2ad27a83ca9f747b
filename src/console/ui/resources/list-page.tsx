/** Lists the objects of a kind other than MemoryCluster. */
import type { ReactNode } from 'react';
import { KINDS, type Kind } from '#api/kinds.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { Page } from '#console/ui/components/page.tsx';
import { Empty, Loaded } from '#console/ui/components/states.tsx';
import { SECTIONS } from '#console/ui/shell/paths.ts';
import { CreateAction } from './actions.tsx';
import { NOUNS } from './nouns.ts';
import { ObjectTable } from './object-table.tsx';

const FIRST_STEPS: Readonly<Partial<Record<Kind, string>>> = {
  Snapshot: 'Create a backup of a cluster. You can then restore it into a new cluster.',
  User: 'To require a login, create a user, add it to an ACL, and select that ACL in a cluster.',
  ACL: 'Create an ACL that lists your users, then select it in a cluster.',
  ParameterGroup: 'Without a group, a cluster uses its own parameters and the defaults.',
  SubnetGroup: 'Without a group, a cluster can use all zones.',
};

export function ListPage({
  kind,
  namespace,
  createIn,
}: {
  kind: Kind;
  namespace: string;
  createIn: string;
}): ReactNode {
  const query = useRead('objects', { kind, namespace });
  return (
    <Page
      title={SECTIONS[kind].title}
      description={KINDS[kind].description}
      actions={<CreateAction kind={kind} namespace={createIn} />}
    >
      <Loaded query={query}>
        {(objects) =>
          objects.length === 0 ? (
            <Empty title={`No ${NOUNS[kind]}s yet`}>{FIRST_STEPS[kind]}</Empty>
          ) : (
            <ObjectTable objects={objects} showsNamespace={namespace === ''} />
          )
        }
      </Loaded>
    </Page>
  );
}
