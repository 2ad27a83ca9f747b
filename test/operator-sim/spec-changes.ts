/** Generates valid and unsatisfiable values for the fields in the CRD of MemoryCluster. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { fieldAt, listAt } from '#kube/object.ts';
import { CLASSES } from './kubernetes/pods.ts';
import { chance, pick } from './platform/platform.ts';
import { KEY_SECRET } from './truth.ts';

interface Schema {
  readonly type?: string;
  readonly enum?: readonly unknown[];
  readonly minimum?: number;
  readonly pattern?: string;
  readonly items?: Schema;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
}

const CRD: unknown = parse(
  readFileSync(new URL('../../crds/holdfast.dev_memoryclusters.yaml', import.meta.url), 'utf8'),
);
const SPEC = fieldAt(
  listAt(CRD, 'spec', 'versions')[0],
  'schema',
  'openAPIV3Schema',
  'properties',
  'spec',
) as Schema;

/** Each text field takes those of these values that match its pattern. */
const TEXTS = [
  'missing',
  'zone-a',
  '03:00-04:00',
  '03:00-03:10',
  'sun:05:00-sun:06:00',
  '00000000-0000-4000-8000-000000000000',
];

/** Values that exist in the model, which a schema cannot suggest. */
const KNOWN: Readonly<Partial<Record<string, readonly unknown[]>>> = {
  image: ['holdfast:2', 'missing'],
  parameters: ['64', '256', 'many'].map((value) => ({ 'slowlog-max-len': value })),
  'storage.storageClassName': [...CLASSES, 'missing'],
  // The name cannot be changed again.
  'storage.encryption.secretName': [KEY_SECRET],
};

/** The fields that add, remove or stop members get most of the changes. */
const FREQUENT = [
  'numShards',
  'numShards',
  'numShards',
  'numReplicasPerShard',
  'suspend',
  'suspend',
  'paused',
  'storage',
  'resources',
  'image',
  'parameters',
];

const { properties: FIELDS = {} } = SPEC;

/** The fields that a run changes. A seed repeats its run only with the same ones. */
export const fieldNames = new Set(Object.keys(FIELDS));

/** `--without users` repeats the runs of seeds from before the simulator had users. */
export const features = new Set(['users']);

export function chooseField(): string {
  return pick(chance(0.65) ? FREQUENT : [...fieldNames]);
}

/** Returns a merge patch for one field of the spec. */
export function specChange(name: string): Record<string, unknown> {
  return { [name]: valueOf(FIELDS[name], name) };
}

function valueOf(schema: Schema, path: string): unknown {
  const { type, properties, items, required = [], minimum = 0, pattern = '' } = schema;
  const listed = KNOWN[path] ?? schema.enum;
  if (listed !== undefined) return pick(listed);
  if (items !== undefined) return [valueOf(items, path)];
  if (properties !== undefined) {
    const names = [...required, pick(Object.keys(properties))];
    return Object.fromEntries(
      names.map((name) => [name, valueOf(properties[name], `${path}.${name}`)]),
    );
  }
  if (type === 'object') return { pool: pick(['main', 'missing']) };
  if (type === 'boolean') return chance(0.6);
  if (type === 'integer') return minimum + pick([0, 0, 1, 1, 2]);
  const fitting = type === 'string' ? TEXTS.filter((text) => new RegExp(pattern).test(text)) : [];
  return pick(fitting.length > 0 ? fitting : ['1', '64Mi', '1Gi', '2Gi', '64Gi']);
}
