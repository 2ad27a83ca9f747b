/** Declares `spec.dataTiering`. */
import { object, quantity, required, text } from './schema/schema.ts';

export const MIN_CAPACITY_BYTES = 2 ** 30;
export const MAX_CAPACITY_BYTES = 256 * 2 ** 30;

export const dataTiering = object(
  'Moves cold values from memory to a disk, so that a shard can hold more data than its memory. It can only be enabled at creation.',
  {
    capacity: required(
      quantity(
        'The most data in each shard, in memory and on disk together: 1Gi to 256Gi, and at most ten times the memory for keys and values. It can only be increased.',
      ),
    ),
    storageClassName: text(
      'The StorageClass of the temporary volume that holds the cold values of each data member, preferably local NVMe. Defaults to storage.storageClassName.',
      { minLength: 1, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$' },
    ),
  },
);
