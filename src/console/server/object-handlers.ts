/** Implements the procedures that read and change custom resources. */
import * as v from 'valibot';
import { KINDS, type Kind } from '#api/kinds.ts';
import type { ObjectProcedures } from '#console/protocol/objects.ts';
import { findCluster } from '#management/kube.ts';
import { redactAccessString } from '#management/model/objects/redaction.ts';
import { applyChange, reviewChange } from '#management/objects/change.ts';
import { deleteObject } from '#management/objects/delete.ts';
import { listObjects, readObject } from '#management/objects/read.ts';
import { objectsIn, type Platform } from '#management/platform.ts';
import { readAccess } from '#management/users.ts';
import { type Handlers, NAME, OBJECT_NAME, requireConfirmation, SCOPE } from './handler.ts';

const KIND = v.picklist(Object.keys(KINDS) as Kind[]);
const OBJECT_ID = { ...OBJECT_NAME, kind: KIND };
const VERSION = v.object({ uid: v.string(), generation: v.number() });
const CHANGE = {
  ...OBJECT_ID,
  spec: v.record(v.string(), v.unknown()),
  operation: v.variant('type', [
    v.object({ type: v.literal('create'), password: v.exactOptional(v.string()) }),
    v.object({ type: v.literal('update'), version: VERSION }),
    v.object({ type: v.literal('restore'), snapshotName: NAME }),
    v.object({ type: v.literal('restore'), clusterName: NAME }),
  ]),
};

export function objectHandlers(platform: Platform): Handlers<Omit<ObjectProcedures, 'denials'>> {
  const { store } = platform;
  return {
    objects: {
      input: v.object({ ...SCOPE, kind: KIND, cluster: v.exactOptional(NAME) }),
      run: ({ kind, namespace, cluster }) => listObjects(store, kind, namespace, cluster),
    },
    object: { input: v.object(OBJECT_ID), run: (id) => readObject(store, id) },
    clusterUsers: {
      input: v.object(OBJECT_NAME),
      async run({ namespace, name }) {
        const objects = objectsIn(platform, namespace);
        const access = await readAccess(objects, await findCluster(objects, name));
        const users = access.users.map((user) => ({ ...user, may: redactAccessString(user.may) }));
        return { ...access, users };
      },
    },
    reviewChange: {
      // The review reports an invalid name for a new object as an error of that field.
      input: v.pipe(
        v.object({ ...CHANGE, name: v.pipe(v.string(), v.maxLength(253)) }),
        v.check(({ operation, name }) => operation.type !== 'update' || v.is(NAME, name)),
      ),
      run: (change) => reviewChange(platform, change),
    },
    applyChange: {
      input: v.object({ ...CHANGE, confirmation: v.string() }),
      async run({ confirmation, ...change }) {
        await applyChange(platform, change, () => requireConfirmation(change.name, confirmation));
        return {};
      },
    },
    deleteObject: {
      input: v.object({ ...OBJECT_ID, version: VERSION, confirmation: v.string() }),
      async run({ version, confirmation, ...id }) {
        requireConfirmation(id.name, confirmation);
        await deleteObject(store, id, version);
        return {};
      },
    },
  };
}
