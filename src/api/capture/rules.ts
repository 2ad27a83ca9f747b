/** Defines the validation rules of `spec.changeCaptures`. Those about sizes are in src/control/capture. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { type Rule, rule, transition } from '#api/schema/rules.ts';

export const changeCaptureRules: readonly Rule<MemoryClusterSpec>[] = [
  rule({
    id: 'S26',
    name: 'CaptureNeedsSync',
    field: 'changeCaptures',
    cel: "!has(self.changeCaptures) || size(self.changeCaptures) == 0 || self.durability == 'sync'",
    message:
      'a change capture requires durability sync, because a consumer must not read a write that is lost later',
    check: (self) => self.changeCaptures.length === 0 || self.durability === 'sync',
  }),
  transition({
    id: 'S26',
    name: 'PartitionsImmutable',
    field: 'changeCaptures',
    cel:
      '!has(self.changeCaptures) || !has(oldSelf.changeCaptures) || self.changeCaptures.all(one, ' +
      'oldSelf.changeCaptures.all(old, old.name != one.name || old.partitions == one.partitions))',
    message: 'the partitions of a capture cannot be changed: add a capture with another name',
    check: (self, old) =>
      self.changeCaptures.every(({ name, partitions }) =>
        old.changeCaptures.every((one) => one.name !== name || one.partitions === partitions),
      ),
  }),
];
