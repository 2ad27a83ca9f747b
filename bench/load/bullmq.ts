/** Captures the command that BullMQ sends to add a job, for use as a load. */
import { readFileSync } from 'node:fs';
import { Queue } from 'bullmq';
import { type Command, Redis } from 'ioredis';
import type { Endpoint } from '#bench/servers/dial.ts';

const DATA = { to: 'ann@example.com', template: 'welcome', language: 'en' };

/** Returns the arguments of the command that adds a job. The server has its script loaded afterwards. */
export async function addingOfJob({ port, caFile }: Endpoint): Promise<readonly string[]> {
  const client = new Redis(port, '127.0.0.1', {
    maxRetriesPerRequest: null,
    ...(typeof caFile === 'string' && { tls: { ca: readFileSync(caFile) } }),
  });
  const sent: string[][] = [];
  const send = client.sendCommand.bind(client);
  client.sendCommand = (command: Command, stream) => {
    const words = [command.name, ...command.args].map((word) =>
      Buffer.isBuffer(word) ? word.toString('latin1') : String(word),
    );
    sent.push(words);
    return send(command, stream);
  };
  // Use a hash tag, because Holdfast requires all keys of a script to be in one slot.
  const queue = new Queue('mails', { connection: client, prefix: '{shop}' });
  try {
    await queue.add('mail', DATA);
  } finally {
    await queue.close();
    client.disconnect();
  }
  const added = sent.findLast(([name]) => name === 'evalsha');
  if (added === undefined) throw new Error('BullMQ did not add the job with EVALSHA');
  return added;
}
