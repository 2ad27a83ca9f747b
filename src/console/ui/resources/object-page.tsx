/** The page of one object other than a cluster: its readiness, properties and YAML. */
import { Anchor, Paper, SimpleGrid, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { KINDS } from '#api/kinds.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { FindingAlert } from '#console/ui/clusters/health.tsx';
import { Page } from '#console/ui/components/page.tsx';
import { Loaded } from '#console/ui/components/states.tsx';
import { objectPath } from '#console/ui/shell/paths.ts';
import type { ObjectId } from '#management/model/objects/change.ts';
import type { ObjectDetail } from '#management/model/objects/summary.ts';
import { DeleteAction, RestoreAction, UpdateAction } from './actions.tsx';
import { ManifestBlock } from './manifest-block.tsx';
import { PropertyText, ReadinessBadge } from './object-table.tsx';

export function ObjectPage({ id }: { id: ObjectId }): ReactNode {
  const query = useRead('object', id);
  const actions = query.isSuccess && (
    <>
      {id.kind === 'Snapshot' && <RestoreAction backup={query.data} variant="filled" />}
      <UpdateAction id={id} verb="Edit" />
      <DeleteAction id={id} />
    </>
  );
  return (
    <Page
      title={id.name}
      badge={query.isSuccess && <ReadinessBadge readiness={query.data.readiness} />}
      description={KINDS[id.kind].description}
      actions={actions}
    >
      <Loaded query={query}>{(object) => <Details object={object} />}</Loaded>
    </Page>
  );
}

function Details({ object }: { object: ObjectDetail }): ReactNode {
  const color = object.readiness === 'Needs attention' ? 'red' : 'yellow';
  return (
    <>
      {object.findings.map((finding) => (
        <FindingAlert key={finding.condition} finding={finding} color={color} />
      ))}
      <Paper p="sm">
        <SimpleGrid cols={{ base: 1, sm: 3 }}>
          {Object.entries(object.properties).map(([heading, text]) => (
            <div key={heading}>
              <Text size="xs" c="dimmed">
                {heading}
              </Text>
              <PropertyText text={text} />
            </div>
          ))}
        </SimpleGrid>
      </Paper>
      <Configuration object={object} />
    </>
  );
}

export function Configuration({ object }: { object: ObjectDetail }): ReactNode {
  return (
    <>
      <ManifestBlock yaml={object.yaml} />
      <Text size="sm" c="dimmed">
        The YAML omits the status and annotations. You can{' '}
        <Anchor
          component={Link}
          href={objectPath(object.kind, object, 'edit')}
          inherit
          underline="always"
        >
          draft a change
        </Anchor>{' '}
        and copy it to Git without write access.
      </Text>
    </>
  );
}
