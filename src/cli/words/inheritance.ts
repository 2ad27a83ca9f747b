/** What a restored cluster takes over from the spec of another one: all but what would put it in that one's way. */
import { fieldAt, isRecord } from '#kube/object.ts';

const NOT_INHERITED = [
  // how that one began; with adopted volumes the backup would not be read at all
  'snapshotName',
  'restoreFrom',
  'storage.adoptClusterId',
  // the new one would never start
  'paused',
  'suspend',
  // names and addresses that are that one's
  'description',
  'finalSnapshotName',
  'tls.secretName',
  'tls.extraNames',
  'service.labels',
  'service.annotations',
  'external',
];

export interface Inheritance {
  readonly spec: Readonly<Record<string, unknown>>;
  /** Fields that were set, and are left out. */
  readonly leftOut: readonly string[];
}

export function inheritance(from: unknown): Inheritance {
  const spec = isRecord(from) ? structuredClone(from) : {};
  const leftOut: string[] = [];
  for (const field of NOT_INHERITED) {
    const path = field.split('.');
    const name = path.pop() ?? '';
    const holder = fieldAt(spec, ...path);
    if (!isRecord(holder)) continue;
    if (isSet(holder[name])) leftOut.push(field);
    delete holder[name];
  }
  return { spec, leftOut };
}

function isSet(value: unknown): boolean {
  return value instanceof Object ? Object.keys(value).length > 0 : Boolean(value);
}
