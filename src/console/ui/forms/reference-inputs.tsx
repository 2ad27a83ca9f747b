/** Inputs that suggest the names of other objects. They accept any name, because the caller may be unable to list. */
import {
  Autocomplete,
  type AutocompleteProps,
  Radio,
  TagsInput,
  type TagsInputProps,
} from '@mantine/core';
import type { ReactNode } from 'react';
import { OPEN_ACCESS } from '#api/acl.ts';
import type { Kind } from '#api/kinds.ts';
import type { Scope } from '#console/protocol/objects.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import classes from './form.module.css';
import { type InputProps, textOf } from './form-state.ts';

const POLL_MS = 30_000;
const MAX_SUGGESTIONS = 50;

interface Target extends Scope {
  readonly kind: Kind;
}

function useNames(target: Target): string[] {
  return useRead('objects', target, POLL_MS).data?.map(({ name }) => name) ?? [];
}

export function NameInput({ kind, namespace, ...input }: Target & AutocompleteProps): ReactNode {
  return <Autocomplete {...input} data={useNames({ kind, namespace })} limit={MAX_SUGGESTIONS} />;
}

export function NamesInput({ kind, namespace, ...input }: Target & TagsInputProps): ReactNode {
  return <TagsInput {...input} data={useNames({ kind, namespace })} limit={MAX_SUGGESTIONS} />;
}

/** Stands for an ACL name that is not typed yet. It fails validation, whereas '' would select the default access. */
const UNNAMED = ' ';

export function AccessChoice({ value = '', ...input }: InputProps & Scope): ReactNode {
  const choice = value === '' || value === OPEN_ACCESS ? value : UNNAMED;
  return (
    <>
      <Radio.Group label="Access" className={classes.wide} value={choice} onChange={input.onChange}>
        <div className={classes.grid}>
          <Radio
            value=""
            label="Default"
            description="A new cluster gets a generated password, or none in local mode. An existing cluster keeps its access."
          />
          <Radio
            value={UNNAMED}
            label="Require a login"
            description="Only the users of an ACL can connect."
          />
          <Radio
            value={OPEN_ACCESS}
            label="Open access"
            description="Every client that can reach the cluster has full access without a password."
          />
        </div>
      </Radio.Group>
      {choice === UNNAMED && (
        <NameInput
          {...input}
          kind="ACL"
          value={textOf(value).trim()}
          onChange={(name) => input.onChange(name || UNNAMED)}
          description="The ACL that lists the users. You can create one on the ACLs page."
        />
      )}
    </>
  );
}
