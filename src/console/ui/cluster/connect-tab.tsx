/** Shows how the usual clients connect to a cluster. */
import { Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { useRead } from '#console/ui/api/hooks.ts';
import { CodeBlock } from '#console/ui/components/code-block.tsx';
import { Loaded } from '#console/ui/components/states.tsx';
import type { TabProps } from './tab.ts';

export function ConnectTab({ id }: TabProps): ReactNode {
  return (
    <Loaded query={useRead('connection', id)}>
      {({ notes, snippets }) => (
        <>
          {notes.length > 0 && (
            <Text size="sm" className="user-text">
              {notes.join(' ')}
            </Text>
          )}
          {snippets.map(({ client, code }) => (
            <CodeBlock key={client} title={client} code={code} />
          ))}
        </>
      )}
    </Loaded>
  );
}
