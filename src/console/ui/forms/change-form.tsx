/** The form for every kind of change: the user edits fields, reviews the result of a dry run, and applies it. */
import { Alert, Button, Group, Paper, PasswordInput, Stack, TextInput } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import { call } from '#console/ui/api/call.ts';
import { useDenial } from '#console/ui/api/hooks.ts';
import { ErrorAlert } from '#console/ui/components/states.tsx';
import { listAt, stringAt } from '#kube/object.ts';
import type { Change, InputError } from '#management/model/objects/change.ts';
import { withValue } from '#management/model/objects/spec.ts';
import classes from './form.module.css';
import { errorAt, type FormState } from './form-state.ts';
import type { Layout } from './layouts.ts';
import { ReviewDialog } from './review-dialog.tsx';
import { SchemaFields } from './schema-fields.tsx';
import { Sections } from './sections.tsx';

interface Props {
  readonly initial: Change;
  readonly layout: Layout;
  readonly cancelPath: string;
}

export function ChangeForm({ initial, layout, cancelPath }: Props): ReactNode {
  const [change, setChange] = useState(initial);
  const [password, setPassword] = useState('');
  const review = useMutation({ mutationFn: (one: Change) => call('reviewChange', one) });
  const errors = review.isSuccess && 'errors' in review.data ? review.data.errors : [];
  const set: FormState['set'] = (path, value) =>
    setChange((old) => ({ ...old, spec: withValue(old.spec, path, value) }));
  const form = { change, layout, errors, set };
  return (
    <>
      <form
        noValidate
        autoComplete="off"
        spellCheck={false}
        onSubmit={(event) => {
          event.preventDefault();
          review.mutate(withPassword(change, password));
        }}
      >
        <Stack maw={860} gap="xs">
          <ErrorSummary errors={errors} />
          <Paper p="md">
            <Stack>
              {change.operation.type !== 'update' && (
                <NameField form={form} onChange={(name) => setChange({ ...change, name })} />
              )}
              <SchemaFields form={form} paths={layout.essentials} />
              {takesPassword(change) && (
                <PasswordField form={form} value={password} onChange={setPassword} />
              )}
            </Stack>
          </Paper>
          <Sections form={form} />
          <Stack gap="xs" className={classes.actions}>
            <ErrorAlert error={review.error} />
            <Group gap="xs">
              <Button type="submit" aria-busy={review.isPending}>
                {review.isPending ? 'Checking…' : 'Review'}
              </Button>
              <Button variant="default" component={Link} href={cancelPath}>
                Cancel
              </Button>
            </Group>
          </Stack>
        </Stack>
      </form>
      <ReviewDialog
        reviewed={
          review.isSuccess && 'after' in review.data
            ? { change: review.variables, preview: review.data }
            : null
        }
        onClose={review.reset}
      />
    </>
  );
}

function takesPassword({ operation, spec }: Change): boolean {
  return operation.type === 'create' && stringAt(spec, 'authenticationMode', 'type') === 'password';
}

function withPassword(change: Change, password: string): Change {
  const usesOnlySecrets =
    password === '' && listAt(change.spec, 'authenticationMode', 'passwords').length > 0;
  if (!takesPassword(change) || usesOnlySecrets) return change;
  return { ...change, operation: { type: 'create', password } };
}

interface TextFieldProps {
  readonly form: FormState;
  readonly onChange: (text: string) => void;
}

function NameField({ form, onChange }: TextFieldProps): ReactNode {
  return (
    <div className={classes.grid}>
      <TextInput
        label="Name"
        description="Lower-case letters, digits and hyphens."
        aria-required
        value={form.change.name}
        error={errorAt(form.errors, 'metadata.name')}
        onChange={({ target }) => onChange(target.value)}
      />
    </div>
  );
}

function PasswordField({ form, value, onChange }: TextFieldProps & { value: string }): ReactNode {
  const denial = useDenial('create Secret', { namespace: form.change.namespace });
  return (
    <div className={classes.grid}>
      <PasswordInput
        label="Password"
        description={
          denial ?? '16 to 128 bytes. It is stored in a new Secret and never shown again.'
        }
        disabled={denial !== null}
        autoComplete="new-password"
        value={value}
        error={errorAt(form.errors, 'password')}
        onChange={({ target }) => onChange(target.value)}
      />
    </div>
  );
}

function ErrorSummary({ errors }: { errors: readonly InputError[] }): ReactNode {
  if (errors.length === 0) return null;
  return (
    <Alert color="red" title="Fix these errors, then review again" tabIndex={-1} ref={reveal}>
      {errors.map(({ field, message }, at) => (
        <div key={at} className="user-text">
          {field && <b>{field}: </b>}
          {message}
        </div>
      ))}
    </Alert>
  );
}

function reveal(element: HTMLElement | null): void {
  element?.focus();
  element?.scrollIntoView({ block: 'center' });
}
