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

/** An empty ACL name stays in the spec and fails validation, so that it never selects open access. */
export function AccessChoice({ value = OPEN_ACCESS, ...input }: InputProps & Scope): ReactNode {
  const isOpen = value === OPEN_ACCESS;
  return (
    <>
      <Radio.Group
        label="Access"
        className={classes.wide}
        value={isOpen ? OPEN_ACCESS : 'acl'}
        onChange={() => input.onChange(isOpen ? '' : OPEN_ACCESS)}
      >
        <div className={classes.grid}>
          <Radio
            value={OPEN_ACCESS}
            label="Open access"
            description="Every client that can reach the cluster has full access without a password."
          />
          <Radio
            value="acl"
            label="Require a login"
            description="Only the users of an ACL can connect."
          />
        </div>
      </Radio.Group>
      {!isOpen && (
        <NameInput
          {...input}
          kind="ACL"
          value={textOf(value)}
          description="The ACL that lists the users. You can create one on the ACLs page."
        />
      )}
    </>
  );
}
