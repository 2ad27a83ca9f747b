/** The loading, empty and error states that all pages share. */
import { Alert, Group, Loader, Paper, Text } from '@mantine/core';
import { ExclamationTriangleIcon } from '@radix-ui/react-icons';
import type { UseQueryResult } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import { isConnectionLost } from '#console/ui/api/call.ts';

export function Loading(): ReactNode {
  return (
    <Group role="status" justify="center" p="xl" gap="sm">
      <Loader size="sm" />
      <Text c="dimmed" size="sm">
        Loading…
      </Text>
    </Group>
  );
}

export function Empty({ title, children }: { title: string; children?: ReactNode }): ReactNode {
  return (
    <Paper p="xl" ta="center">
      <Text fw={600}>{title}</Text>
      <Text c="dimmed" size="sm" className="user-text">
        {children}
      </Text>
    </Paper>
  );
}

export function ErrorAlert({ error }: { error: Error | null }): ReactNode {
  if (error === null) return null;
  return (
    <Alert
      color="red"
      icon={<ExclamationTriangleIcon />}
      title={isConnectionLost(error) ? 'Connection lost' : undefined}
    >
      <span className="user-text">{error.message}</span>
    </Alert>
  );
}

/** Returns the error of the last completed call. The query itself clears it during a retry if it has no data. */
export function useLastError(query: UseQueryResult): Error | null {
  const [last, setLast] = useState(query.error);
  const error = query.isPending && query.errorUpdateCount > 0 ? last : query.error;
  if (error !== last) setLast(error);
  return error;
}

interface LoadedProps<Data> {
  readonly query: UseQueryResult<Data>;
  readonly children: (data: Data) => ReactNode;
}

/** Renders the data of a query. After a failed refresh it shows the error, never the old data. */
export function Loaded<Data>({ query, children }: LoadedProps<Data>): ReactNode {
  const error = useLastError(query);
  if (error !== null) return <ErrorAlert error={error} />;
  return query.data === undefined ? <Loading /> : children(query.data);
}
