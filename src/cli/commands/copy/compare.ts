/** `holdfast compare`: checks that two databases have the same data. */
import { wantsJson, writeJson } from '#cli/kube.ts';
import { CommandError, EXIT, type Subcommand } from '#cli/subcommand.ts';
import { compareEndpoints } from '#copy/compare.ts';
import { printComparison, progressPrinter } from './output.ts';
import { indexOptionsOf, parallelOf, SIDE_OPTIONS, SIDES_HELP, withEndpoints } from './sides.ts';

export const compare: Subcommand = {
  group: 'migrate',
  summary: 'Check that two databases have the same data',
  synopsis: 'compare SOURCE TARGET',
  description: [
    'Compare all keys, expiry times, function libraries and search indexes, without writing to either side. The exit code is 0 if they are equal, 1 if they differ or change meanwhile, and 3 if the comparison could not finish.',
    SIDES_HELP,
  ],
  examples: ['compare redis://old.example shop'],
  options: SIDE_OPTIONS,
  async run(options, operands) {
    const print = wantsJson(options) ? writeJson : printComparison;
    const settings = {
      parallel: parallelOf(options),
      ...indexOptionsOf(options),
      onProgress: progressPrinter(),
    };
    await withEndpoints(options, operands, async (source, target) => {
      const result = await compareEndpoints(source, target, settings);
      print(result);
      if (result.disturbances.length > 0) throw new CommandError(result.disturbances.join('; '));
      if (result.examples.length > 0) process.exitCode = EXIT.failed;
    });
  },
};
