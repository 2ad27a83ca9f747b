/** Declares `spec.dataTiering`. */
import { QUANTITY_PATTERN } from '#api/schema/quantity.ts';
import { object, required, text } from '#api/schema/schema.ts';

export const dataTiering = object(
  'Moves cold values from memory to a disk, so that a shard can hold more data than its memory. It can only be enabled at creation.',
  {
    // A string and not an int-or-string, so that the API server can bound the cost of the rule.
    capacity: required(
      text(
        'The most data in each shard, in memory and on disk together: 1Gi to 256Gi, and at most ten times the memory for keys and values. It can only be increased.',
        { maxLength: 32, pattern: QUANTITY_PATTERN },
      ),
    ),
    storageClassName: text(
      'The StorageClass of the temporary volume that holds the cold values of each data member, preferably local NVMe. Defaults to storage.storageClassName.',
      { minLength: 1, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$' },
    ),
  },
);
