/** Generates the inputs for spec fields from their schema. A field stays unset until the user edits it. */
import {
  Fieldset,
  Input,
  NativeSelect,
  NumberInput,
  Stack,
  Switch,
  TagsInput,
  Text,
  TextInput,
} from '@mantine/core';
import type { ReactNode } from 'react';
import { KINDS, type Kind } from '#api/kinds.ts';
import type { Node } from '#api/schema/schema.ts';
import { listAt } from '#kube/object.ts';
import type { Change } from '#management/model/objects/change.ts';
import { fieldsOf, nodeAt, valueAt } from '#management/model/objects/spec.ts';
import classes from './form.module.css';
import { errorAt, type FormState, type InputProps, textOf } from './form-state.ts';
import { helpOf, labelOf } from './labels.ts';
import { MapInput } from './map-input.tsx';
import { AccessChoice, NameInput, NamesInput } from './reference-inputs.tsx';
import { YamlInput } from './yaml-input.tsx';

/** The kind of the objects that a field names. */
const REFERENCES: Readonly<Record<string, Kind>> = {
  aclName: 'ACL',
  userNames: 'User',
  parameterGroupName: 'ParameterGroup',
  subnetGroupName: 'SubnetGroup',
  clusterName: 'MemoryCluster',
  copyOf: 'Snapshot',
  snapshotName: 'Snapshot',
  'restoreFrom.snapshotName': 'Snapshot',
};

/** The first values of optional objects that have no effect while they are empty. */
const INITIAL_OBJECTS: Readonly<Record<string, object>> = {
  pointInTimeRecovery: { retentionDays: 7 },
};

interface FieldProps {
  readonly form: FormState;
  readonly path: string;
  readonly node: Node;
}

export function SchemaFields({
  form,
  paths,
}: {
  form: FormState;
  paths: readonly string[];
}): ReactNode {
  return (
    <div className={classes.grid}>
      {paths.map((path) => {
        const node = nodeAt(form.change.kind, path);
        const Field = node.schema.type === 'object' ? ObjectField : ValueField;
        return <Field key={path} form={form} path={path} node={node} />;
      })}
    </div>
  );
}

/** An optional object has a switch, because it can be significant even if it is empty. */
function ObjectField({ form, path, node }: FieldProps): ReactNode {
  const isOptional = node.presence === 'optional';
  const isSet = valueAt(form.change.spec, path) !== undefined;
  const error = form.errors.find(({ field }) => field === `spec.${path}`);
  const paths = Object.keys(fieldsOf(node))
    .map((name) => `${path}.${name}`)
    .filter((child) => !form.layout.essentials.includes(child));
  return (
    <Stack className={classes.wide} gap="xs">
      {isOptional && (
        <Switch
          label={labelOf(path)}
          description={node.description}
          checked={isSet}
          onChange={() => form.set(path, isSet ? undefined : (INITIAL_OBJECTS[path] ?? {}))}
        />
      )}
      {(isSet || !isOptional) && (
        <Fieldset legend={<b>{labelOf(path)}</b>} p="sm" miw={0}>
          {!isOptional && (
            <Text size="xs" c="dimmed" mb="sm">
              {node.description}
            </Text>
          )}
          {error && <Input.Error mb="sm">{error.message}</Input.Error>}
          <SchemaFields form={form} paths={paths} />
        </Fieldset>
      )}
    </Stack>
  );
}

function ValueField({ form, path, node }: FieldProps): ReactNode {
  const { spec, namespace, operation } = form.change;
  const { schema } = node;
  const input: InputProps = {
    label: labelOf(path),
    description: helpOf(path, node),
    error: errorAt(form.errors, `spec.${path}`),
    value: valueAt(spec, path),
    onChange: (value) => form.set(path, value),
  };
  if (schema.type === 'map')
    return <MapInput {...input} hasIntegers={schema.value.schema.type === 'integer'} />;
  if (schema.type === 'list') {
    if (schema.item.schema.type !== 'string') return <YamlInput {...input} item={schema.item} />;
    const tags = {
      ...input,
      value: listAt(input.value).map(textOf),
      placeholder: 'Type a value and press Enter',
      onChange: (items: string[]) => input.onChange(items.length === 0 ? undefined : items),
    };
    return path in REFERENCES ? (
      <NamesInput {...tags} kind={REFERENCES[path]} namespace={namespace} />
    ) : (
      <TagsInput {...tags} />
    );
  }
  if (path === 'aclName' && operation.type !== 'restore')
    return <AccessChoice {...input} namespace={namespace} />;
  return <ScalarInput form={form} path={path} node={node} input={input} />;
}

function ScalarInput({
  form: { change },
  path,
  node,
  input,
}: FieldProps & { input: InputProps }): ReactNode {
  const { schema, fallback, presence } = node;
  const { value, onChange, ...texts } = input;
  const shared = { ...texts, disabled: isImmutable(change, path) };
  if (schema.type === 'boolean') {
    const isOn = (value ?? fallback) === true;
    return (
      <Switch
        {...shared}
        aria-label={input.label}
        className={classes.wide}
        checked={isOn}
        onChange={() => onChange(!isOn)}
      />
    );
  }
  const set = (next: string | number): void => onChange(next === '' ? undefined : next);
  const unset = textOf(fallback) && `${textOf(fallback)} (default)`;
  const field = { ...shared, value: textOf(value), withAsterisk: presence === 'required' };
  if (schema.type === 'string' && schema.values !== undefined) {
    const choices = new Set([...schema.values, field.value].filter((choice) => choice !== ''));
    const data = [{ value: '', label: unset || 'Not set' }, ...choices];
    return <NativeSelect {...field} data={data} onChange={({ target }) => set(target.value)} />;
  }
  const isInherited = change.operation.type === 'restore' && !path.startsWith('restoreFrom.');
  const placeholder = isInherited ? 'Same as the source cluster' : unset;
  const typed = { ...field, placeholder, onChange: set };
  if (schema.type === 'integer' || schema.type === 'number') {
    return (
      <NumberInput
        {...typed}
        value={typeof value === 'number' ? value : field.value}
        startValue={typeof fallback === 'number' ? fallback : schema.minimum}
        min={schema.minimum}
        max={schema.maximum}
        clampBehavior="none"
      />
    );
  }
  if (path in REFERENCES)
    return <NameInput {...typed} kind={REFERENCES[path]} namespace={change.namespace} />;
  return <TextInput {...typed} onChange={({ target }) => set(target.value)} />;
}

function isImmutable({ kind, operation }: Change, path: string): boolean {
  const { specRules, updateRules = [] } = KINDS[kind];
  return (
    operation.type === 'update' &&
    [...specRules, ...updateRules].some(
      ({ field, name }) => [path, `spec.${path}`].includes(field) && name.endsWith('Immutable'),
    )
  );
}
