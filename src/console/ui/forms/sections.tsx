/** The collapsed sections of a form. A section is rendered when it is first opened, and opens if it has an error. */
import { Accordion, Paper } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import { type FormState, isWithin } from './form-state.ts';
import { SchemaFields } from './schema-fields.tsx';

export function Sections({ form }: { form: FormState }): ReactNode {
  return Object.keys(form.layout.sections).map((title) => (
    <Section key={title} form={form} title={title} />
  ));
}

function Section({ form, title }: { form: FormState; title: string }): ReactNode {
  const [state, setState] = useState<'unopened' | 'open' | 'closed'>('unopened');
  const { essentials, sections } = form.layout;
  const contains = (paths: readonly string[], field: string): boolean =>
    paths.some((path) => isWithin(field, `spec.${path}`));
  const hasError = form.errors.some(
    ({ field }) => contains(sections[title], field) && !contains(essentials, field),
  );
  if (hasError && state !== 'open') setState('open');
  return (
    <Paper style={{ overflow: 'hidden' }}>
      <Accordion
        order={2}
        value={state}
        onChange={(next) => setState(next === null ? 'closed' : 'open')}
        transitionDuration={0}
        keepMounted
      >
        <Accordion.Item value="open" bd={0}>
          <Accordion.Control fz="sm">{title}</Accordion.Control>
          <Accordion.Panel>
            {state !== 'unopened' && <SchemaFields form={form} paths={sections[title]} />}
          </Accordion.Panel>
        </Accordion.Item>
      </Accordion>
    </Paper>
  );
}
