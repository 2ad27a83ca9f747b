/** Shows a name or value as text, and marks it if it is empty or truncated. */
import { Anchor, Text } from '@mantine/core';
import { useDisclosure } from '@mantine/hooks';
import type { ReactNode } from 'react';
import type { Excerpt } from '#management/model/data/views.ts';
import { size } from '#management/model/units.ts';
import classes from './data.module.css';

const COLLAPSED_CHARACTERS = 200;

type Props = Pick<Excerpt, 'text'> & Partial<Excerpt>;

export function Remark({ children }: { children: ReactNode }): ReactNode {
  return (
    <Text span c="dimmed" ff="text" fs="italic" size="xs">
      {children}
    </Text>
  );
}

export function ExcerptText({ text, omittedBytes = 0 }: Props): ReactNode {
  return (
    <span className={classes.mono}>
      {text === '' ? <Remark>empty string</Remark> : text}
      {omittedBytes > 0 && <Remark> … {size(omittedBytes)} not shown</Remark>}
    </span>
  );
}

export function CollapsedText(props: Props): ReactNode {
  const [isOpen, { toggle }] = useDisclosure();
  if (props.text.length <= COLLAPSED_CHARACTERS) return <ExcerptText {...props} />;
  const shown = isOpen ? props : { text: `${props.text.slice(0, COLLAPSED_CHARACTERS)}…` };
  return (
    <>
      <ExcerptText {...shown} />{' '}
      <Anchor component="button" size="xs" onClick={toggle} aria-expanded={isOpen}>
        {isOpen ? 'Show less' : 'Show more'}
      </Anchor>
    </>
  );
}
