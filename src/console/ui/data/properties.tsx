/** A row of labeled values. */
import { Group, Text } from '@mantine/core';
import type { ReactNode } from 'react';

export function Properties({ values }: { values: Readonly<Record<string, ReactNode>> }): ReactNode {
  return (
    <Group component="dl" m={0} gap="0.5rem 2rem" align="flex-start">
      {Object.entries(values).map(([label, value]) => (
        <div key={label}>
          <Text component="dt" size="xs" c="dimmed">
            {label}
          </Text>
          <Text component="dd" size="sm" fw={500}>
            {value}
          </Text>
        </div>
      ))}
    </Group>
  );
}
