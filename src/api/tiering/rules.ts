/** Defines the validation rules of `spec.dataTiering`. Those that depend on node types are in src/control/tiering. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { orEmpty, type Rule, rule, transition } from '#api/schema/rules.ts';

const MIN_CAPACITY_BYTES = 2 ** 30;
const MAX_CAPACITY_BYTES = 256 * 2 ** 30;

const CAPACITY = 'quantity(self.dataTiering.capacity)';

export function isCapacityInRange(bytes: number): boolean {
  return bytes >= MIN_CAPACITY_BYTES && bytes <= MAX_CAPACITY_BYTES;
}

export const dataTieringRules: readonly Rule<MemoryClusterSpec>[] = [
  rule({
    id: 'S25',
    name: 'CapacityRange',
    field: 'dataTiering.capacity',
    cel:
      `!has(self.dataTiering) || (!${CAPACITY}.isLessThan(quantity('1Gi')) && ` +
      `!${CAPACITY}.isGreaterThan(quantity('256Gi')))`,
    message: 'dataTiering.capacity must be between 1Gi and 256Gi',
    check: (self) =>
      self.dataTiering === undefined ||
      isCapacityInRange(parseQuantity(self.dataTiering.capacity) ?? 0),
  }),
  // A node type may enable data tiering without the field. A lower capacity passes, so that you can revert an increase
  // that the operator has rejected.
  transition({
    id: 'S25',
    name: 'TieringAtCreation',
    field: 'dataTiering',
    cel:
      'has(self.dataTiering) == has(oldSelf.dataTiering) || ' +
      `${orEmpty('self', ['nodeType'])} != '' || ${orEmpty('oldSelf', ['nodeType'])} != ''`,
    message:
      'dataTiering cannot be added or removed: restore a snapshot into a new cluster, or create a standby',
    check: (self, old) =>
      (self.dataTiering === undefined) === (old.dataTiering === undefined) ||
      self.nodeType !== '' ||
      old.nodeType !== '',
  }),
];
