/** Formats the load of a cluster's shards (command rate, memory, keys, connections, disk latency) as a table. */
import type { ShardLoad } from '#management/model/load.ts';
import { size } from '#management/model/units.ts';
import { columns, type Styles } from './styles.ts';

const HEAD = [
  'SHARD',
  'PRIMARY',
  'COMMANDS/S',
  'MEMORY',
  'LIMIT',
  'KEYS',
  'CONNECTIONS',
  'SLOWEST DISK',
];

export function loadLines(load: readonly ShardLoad[], styles: Styles): string[] {
  const rows = load.map((one) => [
    one.shard,
    one.primary === '' ? 'none' : one.primary,
    String(one.commandsPerSecond),
    size(one.memoryBytes),
    one.maxmemoryBytes === 0 ? 'none' : size(one.maxmemoryBytes),
    String(one.keys),
    String(one.connections),
    one.slowestDisk === null
      ? ''
      : `${one.slowestDisk.syncMs.toFixed(1)} ms  ${one.slowestDisk.member}`,
  ]);
  return columns([HEAD, ...rows], (cell, _, row) => (row === 0 ? styles.strong(cell) : cell));
}
