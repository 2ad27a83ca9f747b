import { expect, test } from 'vitest';
import { SocketBuffers } from './socket-buffers.ts';

const KIB = 1024;

test('the buffers of all sockets share the budget, and change rarely', () => {
  const connections = new Set<{ bytes: number; limitBuffers(bytes: number): void }>();
  const buffers = new SocketBuffers(() => 64 * KIB * KIB, connections);
  let calls = 0;
  const sizesAt = (count: number): number[] => {
    while (connections.size < count) {
      const connection = {
        bytes: 0,
        limitBuffers(bytes: number): void {
          this.bytes = bytes;
          calls++;
        },
      };
      connections.add(connection);
      buffers.added(connection);
    }
    for (const connection of [...connections].slice(count)) {
      connections.delete(connection);
      buffers.adjust();
    }
    return [...new Set([...connections].map(({ bytes }) => bytes / KIB))];
  };
  expect([64, 65, 2048, 2049].map(sizesAt)).toEqual([[0], [512], [32], [16]]);
  calls = 0;
  expect([2048, 2049, 2048, 2049].map(sizesAt).flat()).toEqual([16, 16, 16, 16]);
  expect(calls).toBe(2);
  expect([10_000, 500, 10].map(sizesAt)).toEqual([[16], [64], [0]]);
});
