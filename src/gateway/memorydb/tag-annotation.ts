/** Stores tags as a JSON object in one annotation. Labels would refuse keys such as `Cost Center`. */
import type { Tag } from '@aws-sdk/client-memorydb';
import { ANNOTATIONS } from '#api/names.ts';
import type { ObjectMeta } from '#api/object.ts';
import { Fault, invalidValue } from '#gateway/protocol/fault.ts';
import { isRecord } from '#kube/object.ts';

const MAX_TAGS = 50;

/** Returns the annotation's value, or null if there are no tags. The last tag with a key wins. */
export function encodeTags(tags: readonly Tag[]): string | null {
  const byKey = new Map(tags.map(({ Key = '', Value = '' }) => [Key, Value]));
  if (byKey.size > MAX_TAGS) {
    throw new Fault('TagQuotaPerResourceExceeded', `a resource can have at most ${MAX_TAGS} tags`);
  }
  for (const [key, value] of byKey) {
    if (key === '' || key.length > 128 || value.length > 256 || /^aws:/i.test(key)) {
      throw invalidValue(
        'a tag needs a key of 1 to 128 characters that does not start with aws:, and a value of at most 256',
      );
    }
  }
  return byKey.size === 0 ? null : JSON.stringify(Object.fromEntries(byKey));
}

export function tagsOf(metadata: ObjectMeta): Tag[] {
  return Object.entries(jsonAnnotation(metadata, ANNOTATIONS.awsTags)).flatMap(([Key, Value]) =>
    typeof Value === 'string' ? [{ Key, Value }] : [],
  );
}

/** Returns an empty object if the annotation is missing or damaged. */
export function jsonAnnotation({ annotations }: ObjectMeta, name: string): Record<string, unknown> {
  try {
    const value: unknown = JSON.parse(annotations?.[name] ?? '{}');
    return isRecord(value) ? value : {};
  } catch {
    return {};
  }
}
