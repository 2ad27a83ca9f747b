/** The heading and layout of a page. The heading takes the focus, so that keyboard users continue there. */
import { Group, Stack, Text, Title } from '@mantine/core';
import { useDocumentTitle } from '@mantine/hooks';
import { type ReactNode, useEffect, useRef } from 'react';

interface Props {
  readonly title: string;
  readonly badge?: ReactNode;
  readonly description?: ReactNode;
  readonly actions?: ReactNode;
  readonly children: ReactNode;
}

export function Page({ title, badge, description, actions, children }: Props): ReactNode {
  const heading = useRef<HTMLHeadingElement>(null);
  useDocumentTitle(`${title} · Holdfast`);
  useEffect(() => heading.current?.focus(), []);
  return (
    <Stack>
      <Group justify="space-between" align="flex-start">
        <div>
          <Group gap="sm">
            <Title order={1} ref={heading} tabIndex={-1} className="user-text">
              {title}
            </Title>
            {badge}
          </Group>
          <Text c="dimmed" size="sm" className="user-text">
            {description}
          </Text>
        </div>
        <Group gap="xs">{actions}</Group>
      </Group>
      {children}
    </Stack>
  );
}
