/** Mutants (planted bugs) for change capture. Each breaks one guarantee, and `workload.ts` must catch it. */
import type { Mutant } from '../mutants.ts';

const KEYSPACE = 'src/storage/keyspace/capture';
const RELAY = 'src/node/shard/capture';

function mutant(name: string, file: string, find: string, replace: string): Mutant {
  return { name: `capture: ${name}`, workload: 'capture', patches: [{ file, find, replace }] };
}

export const CAPTURE_MUTANTS: readonly Mutant[] = [
  mutant('a relayed event is repeated', `${KEYSPACE}/arrivals.ts`, '<= arrivedId', '< 0'),
  mutant('a refused batch is dropped', `${RELAY}/sender.ts`, 'reply.isAccepted && ', ''),
  mutant(
    'a lost batch is dropped',
    `${RELAY}/sender.ts`,
    'reply.isAccepted && reply.number === this.#number',
    '(reply.isAccepted || reply.number > this.#number)',
  ),
  mutant(
    'a batch is confirmed before its commit',
    `${RELAY}/receiver.ts`,
    'batch: this.#host.newestBatch',
    'batch: 0',
  ),
  mutant(
    'a batch is sent before its commit',
    `${RELAY}/sender.ts`,
    'hasElements ? this.#host.newestBatch : 0',
    '0',
  ),
  mutant(
    'an event overtakes its outbox',
    `${KEYSPACE}/capture.ts`,
    'this.outboxes.isEmpty(slot)',
    'true',
  ),
  mutant(
    'an event enters a stream that is leaving',
    `${KEYSPACE}/capture.ts`,
    '!this.#shard.holdsWrites(stream.keys.slot)',
    'true',
  ),
  mutant(
    'imported outboxes are not read',
    `${KEYSPACE}/outboxes.ts`,
    'isOwned === 1 && !this.#loadSlot(slot)',
    'false',
  ),
  mutant(
    'a full outbox leaves no gap',
    `${KEYSPACE}/capture.ts`,
    'this.outboxes.markGap(slot, KIND_OUTBOX_FULL);',
    '',
  ),
  mutant(
    'unacknowledged events are trimmed',
    `${KEYSPACE}/stream.ts`,
    'streams.id.compare(this.#acknowledged) > 0',
    'false',
  ),
];
