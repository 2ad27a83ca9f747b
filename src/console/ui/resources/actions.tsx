/** The buttons that open a form or delete an object. Each is disabled, with the reason, if it is unavailable. */
import { Button, type ButtonProps, List } from '@mantine/core';
import type { ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import type { Kind } from '#api/kinds.ts';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useDenial, useRead, useWrite } from '#console/ui/api/hooks.ts';
import { ActionButton } from '#console/ui/components/action-button.tsx';
import { ConfirmAction } from '#console/ui/components/confirm-action.tsx';
import { createPath, listPath, objectPath } from '#console/ui/shell/paths.ts';
import type { ObjectId } from '#management/model/objects/change.ts';
import type { ObjectSummary } from '#management/model/objects/summary.ts';
import { NOUNS } from './nouns.ts';

function FormButton({
  to,
  ...button
}: ButtonProps & { to: string; denial: string | null }): ReactNode {
  const [, navigate] = useLocation();
  return <ActionButton {...button} onClick={() => navigate(to)} />;
}

function useObjectDenial(
  verb: 'patch' | 'delete',
  { kind, namespace, name }: ObjectId,
): string | null {
  return useDenial(`${verb} ${kind}`, { namespace, object: { kind, name } });
}

/** A caller without write access can still use the form to produce YAML. */
export function CreateAction({ kind, namespace }: { kind: Kind; namespace: string }): ReactNode {
  const denial = useDenial(`create ${kind}`, { namespace });
  const { isPending } = useRead('denials', { namespace }, false);
  const to = createPath(kind, namespace);
  return (
    <>
      {!isPending && denial !== null && (
        <Button variant="default" component={Link} href={to}>
          Draft YAML
        </Button>
      )}
      <FormButton variant="filled" to={to} denial={denial}>
        Create {NOUNS[kind]}
      </FormButton>
    </>
  );
}

export function UpdateAction({ id, verb }: { id: ObjectId; verb: 'Edit' | 'Scale' }): ReactNode {
  const denial = useObjectDenial('patch', id);
  return (
    <FormButton to={objectPath(id.kind, id, verb.toLowerCase())} denial={denial}>
      {verb}
    </FormButton>
  );
}

export function BackUpAction({ id }: { id: ObjectName }): ReactNode {
  const denial = useDenial('create Snapshot', { namespace: id.namespace });
  return (
    <FormButton to={objectPath('MemoryCluster', id, 'back-up')} denial={denial}>
      Back up
    </FormButton>
  );
}

export function RestoreAction({
  backup,
  ...button
}: ButtonProps & { backup: ObjectSummary }): ReactNode {
  const denial = useDenial('create MemoryCluster', { namespace: backup.namespace });
  return (
    <FormButton
      {...button}
      to={objectPath('Snapshot', backup, 'restore')}
      denial={denial ?? backup.restoreBlocker}
      aria-label={`Restore ${backup.name}`}
    >
      Restore
    </FormButton>
  );
}

export function RestoreToTimeAction({
  id,
  time,
  ...button
}: ButtonProps & { id: ObjectName; time?: string }): ReactNode {
  const denial = useDenial('create MemoryCluster', { namespace: id.namespace });
  const page = time === undefined ? 'restore' : `restore/${time}`;
  return <FormButton {...button} to={objectPath('MemoryCluster', id, page)} denial={denial} />;
}

export function DeleteAction({ id }: { id: ObjectId }): ReactNode {
  const { data } = useRead('object', id);
  const denial = useObjectDenial('delete', id);
  const remove = useWrite('deleteObject');
  const [, navigate] = useLocation();
  if (data === undefined) return <Button disabled>Delete</Button>;
  const { version, deletion } = data;
  const run = async (confirmation: string): Promise<void> => {
    await remove.mutateAsync({ ...id, version, confirmation });
    navigate(listPath(id.kind, id.namespace));
  };
  // The key closes the dialog if the policies change after the user has read them.
  return (
    <ConfirmAction
      key={`${version.uid}/${version.generation}`}
      verb="Delete"
      title={`Delete ${id.name}`}
      name={id.name}
      denial={denial ?? deletion.blocker}
      run={run}
    >
      <List size="sm" spacing={4}>
        {deletion.consequences.map((line) => (
          <List.Item key={line}>{line}</List.Item>
        ))}
      </List>
    </ConfirmAction>
  );
}
