/** Shows the diff, the YAML and the risks of a reviewed change, and applies exactly that change. */
import { Alert, Button, Code, Group, Modal, Stack, Tabs, TextInput } from '@mantine/core';
import { structuredPatch } from 'diff';
import { type ReactNode, useState } from 'react';
import { useLocation } from 'wouter';
import { useWrite } from '#console/ui/api/hooks.ts';
import { ActionButton } from '#console/ui/components/action-button.tsx';
import { ErrorAlert } from '#console/ui/components/states.tsx';
import { ManifestBlock } from '#console/ui/resources/manifest-block.tsx';
import { objectPath } from '#console/ui/shell/paths.ts';
import type { Change, Preview } from '#management/model/objects/change.ts';
import classes from './form.module.css';

interface Reviewed {
  readonly change: Change;
  readonly preview: Preview;
}

export function ReviewDialog({
  reviewed,
  onClose,
}: {
  reviewed: Reviewed | null;
  onClose: () => void;
}): ReactNode {
  return (
    <Modal
      opened={reviewed !== null}
      onClose={onClose}
      title="Review and apply"
      size="lg"
      transitionProps={{ exitDuration: 0 }}
    >
      {reviewed && <ReviewedChange {...reviewed} onClose={onClose} />}
    </Modal>
  );
}

function ReviewedChange({
  change,
  preview,
  onClose,
}: Reviewed & { onClose: () => void }): ReactNode {
  const { notes, risks, denial } = preview;
  const [confirmation, setConfirmation] = useState('');
  const [, navigate] = useLocation();
  const apply = useWrite('applyChange');
  const needsName = risks.length > 0 && denial === null;
  const onSuccess = (): void => navigate(objectPath(change.kind, change));
  return (
    <Stack gap="sm" className={classes.review}>
      {notes.map((note) => (
        <Alert key={note} role="note" p="sm">
          {note}
        </Alert>
      ))}
      <Manifests {...preview} />
      {risks.map((risk) => (
        <Alert key={risk} color="red" p="sm">
          {risk}
        </Alert>
      ))}
      {denial !== null && (
        <Alert color="yellow" p="sm" className="user-text">
          {denial}
        </Alert>
      )}
      {needsName && (
        <TextInput
          label={`Type ${change.name} to confirm`}
          autoComplete="off"
          value={confirmation}
          onChange={({ target }) => setConfirmation(target.value)}
        />
      )}
      <ErrorAlert error={apply.error} />
      <Group justify="flex-end" gap="xs">
        <Button variant="default" onClick={onClose}>
          Back
        </Button>
        <ActionButton
          variant="filled"
          color={needsName ? 'red' : undefined}
          denial={needsName && confirmation !== change.name ? 'Type the name first.' : denial}
          loading={apply.isPending}
          onClick={() => apply.mutate({ ...change, confirmation }, { onSuccess })}
        >
          Apply
        </ActionButton>
      </Group>
    </Stack>
  );
}

function Manifests({ before, after }: Preview): ReactNode {
  if (before === '' || before === after) return <ManifestBlock yaml={after} />;
  const lines = structuredPatch('', '', before, after).hunks.flatMap((hunk) => [
    ' …',
    ...hunk.lines,
  ]);
  return (
    <Tabs defaultValue="changes">
      <Tabs.List mb="sm">
        <Tabs.Tab value="changes">Changes</Tabs.Tab>
        <Tabs.Tab value="yaml">YAML</Tabs.Tab>
      </Tabs.List>
      <Tabs.Panel value="changes">
        <Code block tabIndex={0}>
          {lines.slice(1).map((line, at) => (
            <DiffLine key={at} line={line} />
          ))}
        </Code>
      </Tabs.Panel>
      <Tabs.Panel value="yaml">
        <ManifestBlock yaml={after} />
      </Tabs.Panel>
    </Tabs>
  );
}

function DiffLine({ line }: { line: string }): ReactNode {
  const Tag = line.startsWith('+') ? 'ins' : line.startsWith('-') ? 'del' : 'span';
  return <Tag className={`${classes.line} user-text`}>{line}</Tag>;
}
