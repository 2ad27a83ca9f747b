/** Redacts a custom resource for display, and restores the redacted values after an edit. */
import { API_VERSION, type Kind } from '#api/kinds.ts';
import { setsPassword } from '#api/user.ts';
import { isRecord, type KubeObject, stringAt } from '#kube/object.ts';
import { REDACTED, Redactor } from '#management/model/redact.ts';
import { compactSpec, isSameJson, type Spec } from './spec.ts';

const REDACTOR = new Redactor([]);

export interface Manifest extends KubeObject {
  readonly spec: Spec;
}

export function redactText(text: string): string {
  return REDACTOR.text(text);
}

/** The general patterns do not apply here, because they would redact key patterns such as `~token:*`. */
export function redactAccessString(accessString: string): string {
  return setsPassword(accessString) ? REDACTED : accessString;
}

/** Omits the status and the assigned metadata. It also omits annotations, which hold secrets and one-time commands. */
export function redactedManifest(kind: Kind, object: KubeObject): Manifest {
  const { name, namespace = '', labels } = object.metadata;
  const metadata = { name, namespace, ...(labels && { labels }) };
  const head = { apiVersion: API_VERSION, kind, metadata };
  const { spec } = REDACTOR.object({
    ...head,
    spec: compactSpec(kind, object['spec']),
  }) as Manifest;
  if (kind !== 'User') return { ...head, spec };
  const accessString = redactAccessString(stringAt(object, 'spec', 'accessString'));
  return { ...head, spec: { ...spec, accessString } };
}

/** Replaces each part of `edited` that still equals `shown`, the redacted form of `stored`, with the stored part. */
export function unredact(edited: unknown, shown: unknown, stored: unknown): unknown {
  if (isSameJson(edited, shown)) return stored ?? edited;
  if (Array.isArray(edited) && Array.isArray(shown) && Array.isArray(stored)) {
    return edited.map((item: unknown) => {
      const matches: unknown[] = stored.filter((_, at) => isSameJson(item, shown[at]));
      return matches.length === 1 ? matches[0] : item;
    });
  }
  if (!isRecord(edited) || !isRecord(shown) || !isRecord(stored)) return edited;
  return Object.fromEntries(
    Object.entries(edited).map(([name, one]) => [name, unredact(one, shown[name], stored[name])]),
  );
}

/** Returns the paths of the fields that contain the redaction marker. */
export function redactedPaths(value: unknown, path: string): string[] {
  if (path.includes(REDACTED)) return [path];
  if (!isRecord(value)) return JSON.stringify(value).includes(REDACTED) ? [path] : [];
  return Object.entries(value).flatMap(([name, one]) => redactedPaths(one, `${path}.${name}`));
}
