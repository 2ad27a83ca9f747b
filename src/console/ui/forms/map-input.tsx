/** Edits a map as rows of keys and values. */
import { Button, CloseButton, Group, Input, TextInput } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import { isRecord } from '#kube/object.ts';
import classes from './form.module.css';
import { type InputProps, textOf } from './form-state.ts';

type Row = readonly [key: string, value: unknown];

export function MapInput({
  value,
  onChange,
  error,
  hasIntegers,
  ...texts
}: InputProps & { hasIntegers: boolean }): ReactNode {
  const [rows, setRows] = useState<readonly Row[]>(isRecord(value) ? Object.entries(value) : []);
  const update = (next: readonly Row[]): void => {
    setRows(next);
    onChange(mapOf(next));
  };
  const valueOf = (text: string): unknown =>
    hasIntegers && /^\d+$/.test(text) ? Number(text) : text;
  const problem = Array.isArray(value) ? 'each entry needs a unique key' : error;
  return (
    <Input.Wrapper {...texts} labelElement="div" error={problem} className={classes.wide}>
      {rows.map(([key, item], at) => (
        <Group key={at} gap="xs" wrap="nowrap">
          <TextInput
            flex={1}
            aria-label={`${texts.label}: key ${at + 1}`}
            placeholder="Key"
            value={key}
            onChange={({ target }) => update(rows.with(at, [target.value, item]))}
          />
          <TextInput
            flex={1}
            aria-label={`${texts.label}: value ${at + 1}`}
            placeholder="Value"
            value={textOf(item)}
            onChange={({ target }) => update(rows.with(at, [key, valueOf(target.value)]))}
          />
          <CloseButton
            aria-label={`${texts.label}: remove entry ${at + 1}`}
            onClick={() => update(rows.toSpliced(at, 1))}
          />
        </Group>
      ))}
      <Button
        variant="default"
        size="xs"
        mr="auto"
        aria-label={`Add entry to ${texts.label}`}
        onClick={() => setRows([...rows, ['', '']])}
      >
        Add entry
      </Button>
    </Input.Wrapper>
  );
}

/** Rows that do not form a map are returned as a list, so that the review fails instead of dropping one. */
function mapOf(rows: readonly Row[]): unknown {
  const filled = rows.filter(([key, value]) => key !== '' || value !== '');
  if (filled.length === 0) return undefined;
  const keys = new Set(filled.map(([key]) => key));
  return keys.size < filled.length || keys.has('') ? filled : Object.fromEntries(filled);
}
