/** Lists objects of one kind with their readiness, and the cause and remedy of each problem. */
import { Anchor, Badge, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { Age } from '#console/ui/components/format.tsx';
import { objectPath, SECTIONS } from '#console/ui/shell/paths.ts';
import type { ObjectId } from '#management/model/objects/change.ts';
import type { ObjectSummary, Readiness } from '#management/model/objects/summary.ts';
import { RestoreAction } from './actions.tsx';

const COLORS: Readonly<Partial<Record<Readiness, string>>> = {
  Ready: 'teal',
  'Needs attention': 'red',
};

export function ReadinessBadge({ readiness }: { readiness: Readiness }): ReactNode {
  return <Badge color={COLORS[readiness]}>{readiness}</Badge>;
}

export function ObjectLink({ id }: { id: ObjectId }): ReactNode {
  return (
    <Anchor component={Link} href={objectPath(id.kind, id)} size="sm" fw={600}>
      {id.name}
    </Anchor>
  );
}

export function PropertyText({ text }: { text: string }): ReactNode {
  return (
    <Text size="sm" miw={80} maw={360} className="user-text">
      {text || '–'}
    </Text>
  );
}

/** `objects` must not be empty. */
export function ObjectTable({
  objects,
  showsNamespace = false,
}: {
  objects: readonly ObjectSummary[];
  showsNamespace?: boolean;
}): ReactNode {
  const [{ kind, properties }] = objects;
  const propertyColumns = Object.keys(properties).map(
    (heading) =>
      [heading, (one: ObjectSummary) => <PropertyText text={one.properties[heading]} />] as const,
  );
  return (
    <DataTable<ObjectSummary>
      label={SECTIONS[kind].title}
      rows={objects}
      keyOf={({ namespace, name }) => `${namespace}/${name}`}
      columns={{
        Name: (one) => <ObjectLink id={one} />,
        ...(showsNamespace && { Namespace: (one) => one.namespace }),
        Status: (one) => <Status {...one} />,
        ...Object.fromEntries(propertyColumns),
        Created: (one) => <Age time={one.createdAt} />,
        ...(kind === 'Snapshot' && {
          Actions: (one) => <RestoreAction backup={one} size="compact-sm" />,
        }),
      }}
    />
  );
}

function Status({ readiness, findings }: ObjectSummary): ReactNode {
  return (
    <>
      <ReadinessBadge readiness={readiness} />
      {findings.map(({ condition, message, remedy }) => (
        <Text
          key={condition}
          size="xs"
          mt={4}
          miw={200}
          maw="min(360px, 50vw)"
          className="user-text"
        >
          {message}
          <Text span inherit c="dimmed" display="block">
            {remedy.replaceAll('`', '')}
          </Text>
        </Text>
      ))}
    </>
  );
}
