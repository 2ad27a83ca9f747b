import { Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { PortableStream } from './stream.ts';

test('a short command after a pause counts little, and a full TLS record counts a whole read more', () => {
  const socket = new Socket();
  onTestFinished(() => void socket.destroy());
  const stream = new PortableStream(socket);
  stream.pause();
  socket.push(Buffer.alloc(100));
  expect(stream.memoryBytes).toBeLessThan(1024);
  socket.push(Buffer.alloc(16_384 - 100));
  expect(stream.memoryBytes).toBe(16_384 + 65_536);
});
