/** Validates objects and applies patches for the file store, as the API server does before it stores an object. */
import { isKind, type Kind, type ResourceOf } from '#api/kinds.ts';
import { COMMANDS } from '#api/names.ts';
import { describeErrors, parseManifest } from '#api/schema/parse.ts';
import { invariant } from '#base/invariant.ts';
import { ApiError } from '#kube/errors.ts';
import { fieldAt, isRecord, type KubeObject } from '#kube/object.ts';
import { generatedPasswordProblem } from '#local/manifest/generated-passwords.ts';
import { withLocalAcl } from '#local/manifest/users.ts';

const OBJECT_NAME = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const MAX_NAME_LENGTH = 253;

/** Returns the object with its defaults and without a status. Throws an {@link ApiError} if it is invalid. */
export function admit(given: KubeObject, previous?: KubeObject): KubeObject {
  const { status: _, ...object } = given;
  const { kind, metadata } = object;
  const invalid = (why: string): ApiError =>
    new ApiError(422, 'Invalid', `${kind} "${metadata.name}" is invalid: ${why}`);
  if (metadata.name.length > MAX_NAME_LENGTH || !OBJECT_NAME.test(metadata.name)) {
    throw invalid(
      `metadata.name: must be up to ${MAX_NAME_LENGTH} lower-case letters, digits, "-" and ".", and start and end with a letter or digit`,
    );
  }
  if (kind === 'Secret') {
    const { data = {}, stringData = {}, ...rest } = object;
    if (!isTextMap(data) || !isTextMap(stringData)) throw invalid('data: must be a map of strings');
    const encoded = Object.entries(stringData).map(([key, text]) => [
      key,
      Buffer.from(text).toString('base64'),
    ]);
    return { type: 'Opaque', ...rest, data: { ...data, ...Object.fromEntries(encoded) } };
  }
  if (kind === 'Event') return object;
  if (!isKind(kind)) throw invalid('local mode does not support this kind');
  const options = previous === undefined ? {} : { previous: asResource(kind, previous) };
  const parsed = parseManifest(kind, object, options);
  if (!parsed.ok) throw invalid(describeErrors(parsed.errors));
  const resource: ResourceOf[Kind] = parsed.value;
  const problem = generatedPasswordProblem(resource);
  if (problem !== '') throw invalid(problem);
  if (resource.kind !== 'MemoryCluster') return { ...resource };
  return { ...withLocalAcl(resource, previous && asResource('MemoryCluster', previous)) };
}

/** Returns an admitted object with the type of its kind. */
export function asResource<K extends Kind>(kind: K, object: KubeObject): ResourceOf[K] {
  invariant(object.kind === kind, 'the object has the requested kind');
  return object as unknown as ResourceOf[K];
}

/** Applies a JSON merge patch (RFC 7386). */
export function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isRecord(patch)) return patch;
  const fields = new Map(Object.entries(isRecord(target) ? target : {}));
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) fields.delete(name);
    else if (value !== undefined) fields.set(name, mergePatch(fields.get(name), value));
  }
  return Object.fromEntries(fields);
}

/** Returns the annotations of an object or a patch that request operations, such as a failover. */
export function requestedOperations(object: object): Record<string, string> {
  return Object.fromEntries(
    COMMANDS.map((name) => `holdfast.dev/${name}`).flatMap((key) => {
      const value = fieldAt(object, 'metadata', 'annotations', key);
      return typeof value === 'string' ? [[key, value]] : [];
    }),
  );
}

function isTextMap(value: unknown): value is Record<string, string> {
  return isRecord(value) && Object.values(value).every((text) => typeof text === 'string');
}
