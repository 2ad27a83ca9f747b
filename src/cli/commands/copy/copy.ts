/** `holdfast copy`: copies the keys of a live database that forbids replication. */
import { createInterface } from 'node:readline';
import { wantsJson, writeJson } from '#cli/kube.ts';
import {
  CommandError,
  EXIT,
  type ParsedFlags,
  type Subcommand,
  UsageError,
} from '#cli/subcommand.ts';
import { copyEndpoints, type CopyOptions } from '#copy/copy.ts';
import { printComparison, printNotice, printWarning, progressPrinter } from './output.ts';
import { indexOptionsOf, parallelOf, SIDE_OPTIONS, SIDES_HELP, withEndpoints } from './sides.ts';

const STATE_FILE = 'holdfast-copy.state';

export const copy: Subcommand = {
  group: 'migrate',
  summary: 'Copy keys from or to Redis, without replication',
  synopsis: 'copy SOURCE TARGET [--writes-stopped] [--mirror]',
  description: [
    'Copy all keys, function libraries and search indexes, then copy changes until you confirm that writes to the source have stopped. The copy ends with a full comparison. To resume an interrupted copy, run the same command again.',
    SIDES_HELP,
  ],
  examples: ['copy rediss://old.example shop', 'copy shop redis://new.example --writes-stopped'],
  options: {
    'writes-stopped': {
      type: 'boolean',
      help: 'Finish without asking, because no client writes to the source.',
    },
    replace: {
      type: 'boolean',
      help: 'Accept a target that has data, and overwrite the keys that the source also has.',
    },
    mirror: {
      type: 'boolean',
      help: 'Like `--replace`, but also delete the keys and function libraries that the source does not have.',
    },
    'allow-evictions': {
      type: 'boolean',
      help: 'Continue if the source evicts keys, and delete those keys in the target too. Also accept that the target can evict keys that the source protects with `BLESS`.',
    },
    capture: {
      type: 'string',
      value: 'NAME',
      help: 'Read the changes of a Holdfast source from this change capture, and compare while writes continue.',
      fallback: 'keyspace notifications',
    },
    'since-promotion': {
      type: 'boolean',
      help: 'With `--capture`: skip the scan, because the target is the database that the source followed. Implies `--replace`.',
    },
    state: {
      type: 'string',
      value: 'FILE',
      help: 'The file that records the progress.',
      fallback: `\`${STATE_FILE}\``,
    },
    ...SIDE_OPTIONS,
  },
  async run(options, operands) {
    const print = wantsJson(options) ? writeJson : printComparison;
    const settings: CopyOptions = {
      stateFile: String(options['state'] ?? STATE_FILE),
      parallel: parallelOf(options),
      existing: existingOf(options),
      ...captureOf(options),
      allowsEvictions: options['allow-evictions'] === true,
      ...indexOptionsOf(options),
      untilWritesStop:
        options['writes-stopped'] === true ? () => Promise.resolve() : untilConfirmed,
      onProgress: progressPrinter(),
      onWarning: printWarning,
    };
    await withEndpoints(options, operands, async (source, target) => {
      const result = await copyEndpoints(source, target, settings).finally(() =>
        process.stdin.destroy(),
      );
      print(result);
      if (result.disturbances.length > 0)
        throw new CommandError(`${result.disturbances.join('; ')}; then run the command again`);
      if (!result.isComplete)
        throw new CommandError('the sides differ: fix the cause and run the command again');
    });
  },
};

function captureOf(options: ParsedFlags): Pick<CopyOptions, 'capture' | 'sincePromotion'> {
  const sincePromotion = options['since-promotion'] === true;
  if (options['capture'] !== undefined)
    return { capture: String(options['capture']), sincePromotion };
  if (sincePromotion) throw new UsageError('--since-promotion requires --capture');
  return {};
}

function existingOf({
  replace,
  mirror,
  'since-promotion': isRollback,
}: ParsedFlags): CopyOptions['existing'] {
  if (replace === true && mirror === true) throw new UsageError('use either --replace or --mirror');
  if (mirror === true) return 'mirror';
  return replace === true || isRollback === true ? 'replace' : 'refuse';
}

/** Requires a word, because an Enter that was pressed during the scan must not end the copy. */
async function untilConfirmed(): Promise<void> {
  printNotice(
    'The scan is complete, and changes are being copied. Stop all writes to the source, then type "stopped".',
  );
  for await (const line of createInterface({ input: process.stdin })) {
    if (line.trim() === 'stopped') return;
  }
  throw new CommandError(
    'the copy is not finished: stop all writes and run the command again with --writes-stopped',
    EXIT.unknown,
  );
}
