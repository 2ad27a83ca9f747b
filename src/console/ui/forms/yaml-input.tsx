/** Edits a list of objects, such as tolerations, as YAML. */
import { Textarea } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import { parse, stringify } from 'yaml';
import type { Node } from '#api/schema/schema.ts';
import { fieldsOf } from '#management/model/objects/spec.ts';
import classes from './form.module.css';
import type { InputProps } from './form-state.ts';

export function YamlInput({
  value,
  onChange,
  item,
  label,
  description,
  error,
}: InputProps & { item: Node }): ReactNode {
  const [text, setText] = useState(() => (value === undefined ? '' : stringify(value)));
  const fields = Object.keys(fieldsOf(item)).map((name) => `${name}: …`);
  return (
    <Textarea
      label={`${label} (YAML)`}
      description={description}
      error={error && (parseInput(text).error ?? error)}
      placeholder={`- ${fields.join('\n  ')}`}
      className={classes.wide}
      styles={{ input: { fontFamily: 'var(--mantine-font-family-monospace)' } }}
      rows={Math.max(fields.length, text.split('\n').length)}
      value={text}
      onChange={({ target }) => {
        setText(target.value);
        onChange(parseInput(target.value).value);
      }}
    />
  );
}

/** Invalid YAML is returned as text, so that the review fails instead of using an earlier value. */
function parseInput(text: string): { value: unknown; error?: string } {
  try {
    return { value: parse(text, { maxAliasCount: 0, logLevel: 'error' }) ?? undefined };
  } catch (error) {
    return { value: text, error: (error as Error).message.split(':\n')[0] };
  }
}
