/** Shows preformatted text with a button that copies it. */
import { Button, Code, CopyButton, Group, Paper, Text } from '@mantine/core';
import type { ReactNode } from 'react';

export function CodeBlock({ title, code }: { title: string; code: string }): ReactNode {
  return (
    <Paper p="sm">
      <Group justify="space-between" mb="xs">
        <Text fw={600} size="sm">
          {title}
        </Text>
        <CopyButton value={code}>
          {({ copied, copy }) => (
            <Button variant="default" size="compact-sm" onClick={copy} aria-label={`Copy ${title}`}>
              {copied ? 'Copied' : 'Copy'}
            </Button>
          )}
        </CopyButton>
      </Group>
      <Code block tabIndex={0}>
        {code}
      </Code>
    </Paper>
  );
}
