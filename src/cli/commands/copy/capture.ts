/** `holdfast capture backfill`: sends existing keys to a change capture. */
import { KUBE_OPTIONS, wantsJson, writeJson } from '#cli/kube.ts';
import { type Subcommand, UsageError } from '#cli/subcommand.ts';
import { backfillCapture } from '#copy/capture/backfill.ts';
import { progressPrinter } from './output.ts';
import { flagsOf, withSource } from './sides.ts';

export const capture: Subcommand = {
  group: 'migrate',
  summary: 'Send the existing keys to a change capture',
  synopsis: 'capture backfill SOURCE NAME',
  description: [
    'Add a `read` event for each existing key of the capture `NAME`, and then a `synced` event to each of its streams. Clients can write meanwhile. The command waits while the backlog exceeds half of the capacity, so start the consumers first.',
    '`SOURCE` is the name of a cluster in Kubernetes, or a URL: `redis://[USER@]HOST[:PORT]`, or `rediss://` for TLS.',
  ],
  examples: ['capture backfill shop orders', 'capture backfill redis://127.0.0.1:6379 orders'],
  options: { ...flagsOf('source'), ...KUBE_OPTIONS },
  async run(options, operands) {
    const [verb, operand, name] = operands;
    if (verb !== 'backfill' || operands.length !== 3)
      throw new UsageError('expected backfill, a cluster and the name of its capture');
    const isJson = wantsJson(options);
    await withSource(options, operand, async (source) => {
      const result = await backfillCapture(source, name, progressPrinter());
      if (isJson) writeJson(result);
      else process.stdout.write(`the backfill is complete: ${result.events} read events\n`);
    });
  },
};
