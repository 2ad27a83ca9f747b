/** Selects the namespace. It accepts any name, because a caller may not be allowed to list namespaces. */
import { Select } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import { ALL_NAMESPACES } from './paths.ts';

const NAMESPACE_NAME = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/;

interface Props {
  /** '' for all namespaces. */
  readonly value: string;
  readonly known: readonly string[];
  readonly onChange: (namespace: string) => void;
}

export function NamespacePicker({ value, known, onChange }: Props): ReactNode {
  const [typed, setTyped] = useState('');
  const names = [...new Set([...known, value, typed])].filter((name) => NAMESPACE_NAME.test(name));
  return (
    <Select
      label="Namespace"
      mb="sm"
      searchable
      allowDeselect={false}
      limit={100}
      data={[{ value: ALL_NAMESPACES, label: 'All namespaces' }, ...names]}
      value={value || ALL_NAMESPACES}
      onSearchChange={setTyped}
      onChange={(next) => onChange(next === null || next === ALL_NAMESPACES ? '' : next)}
    />
  );
}
