/** Lists the keys of a scan. The list is one tab stop, and the arrow keys move within it. */
import { Badge, Button, Group, Loader, Paper, Text, UnstyledButton } from '@mantine/core';
import { type KeyboardEvent, memo, type ReactNode, useState } from 'react';
import { countOf } from '#console/ui/components/format.tsx';
import { type Excerpt, KEY_TYPES, type KeySummary } from '#management/model/data/views.ts';
import classes from './data.module.css';
import { ExcerptText } from './excerpt.tsx';
import type { KeyScan } from './key-scan.ts';

interface Props {
  readonly scan: KeyScan;
  readonly selected: Excerpt | null;
  readonly onSelect: (name: Excerpt) => void;
}

export function KeyList({ scan, selected, onSelect }: Props): ReactNode {
  const { keys, state } = scan;
  const [focused, setFocused] = useState(0);
  const isScanning = state === 'scanning';
  const moveFocus = (event: KeyboardEvent<HTMLElement>): void => {
    const targets: Partial<Record<string, number>> = {
      ArrowUp: focused - 1,
      ArrowDown: focused + 1,
      Home: 0,
      End: keys.length - 1,
    };
    const target = targets[event.key];
    if (target === undefined) return;
    event.preventDefault();
    event.currentTarget.querySelectorAll('button')[target]?.focus();
  };
  return (
    <Paper>
      {keys.length > 0 && (
        <ul aria-label="Keys" className={classes.keys} onKeyDown={moveFocus}>
          {keys.map((key, at) => (
            <Row
              key={at}
              {...key}
              at={at}
              isSelected={key.name.text === selected?.text}
              isTabStop={at === focused}
              onFocus={setFocused}
              onSelect={onSelect}
            />
          ))}
        </ul>
      )}
      <Group p="xs" className={keys.length > 0 ? classes.footer : undefined} gap="xs" wrap="nowrap">
        {isScanning && <Loader size="xs" />}
        <Text role="status" size="sm" c="dimmed" flex={1}>
          {progressOf(scan)}
        </Text>
        {(isScanning || state === 'paused') && (
          <Button
            variant="default"
            size="compact-sm"
            onClick={isScanning ? scan.stop : scan.resume}
          >
            {isScanning ? 'Stop' : 'Scan more'}
          </Button>
        )}
      </Group>
    </Paper>
  );
}

function progressOf({ keys, state, examined }: KeyScan): string {
  const found = countOf(keys.length, 'key');
  if (state === 'complete') return found;
  if (state === 'full') return `${found}. Use a narrower pattern to find others.`;
  if (examined <= 2 * keys.length) return `${found} so far`;
  return `${found} among about ${examined.toLocaleString('en')} scanned`;
}

interface RowProps extends KeySummary, Pick<Props, 'onSelect'> {
  readonly at: number;
  readonly isSelected: boolean;
  readonly isTabStop: boolean;
  readonly onFocus: (at: number) => void;
}

/** Memoized, because the cluster page renders after each poll. */
const Row = memo(({ name, type, at, isSelected, isTabStop, onFocus, onSelect }: RowProps) => (
  <li>
    <UnstyledButton
      className={classes.key}
      aria-current={isSelected}
      tabIndex={isTabStop ? 0 : -1}
      onFocus={() => onFocus(at)}
      onClick={() => onSelect(name)}
    >
      <ExcerptText {...name} />
      {type !== null && (
        <Badge component="span" variant="default">
          {KEY_TYPES[type]}
        </Badge>
      )}
    </UnstyledButton>
  </li>
));
