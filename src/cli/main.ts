/** The entry point of `holdfast`: runs the subcommand and converts errors to messages and exit codes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LocalClusterError } from '#local/cluster.ts';
import { DamagedFileError } from '#local/files.ts';
import { FolderLockedError } from '#local/lock.ts';
import { ManifestError } from '#local/manifest/manifest.ts';
import { PortError } from '#local/ports.ts';
import { ManagementError } from '#management/errors.ts';
import { readCommandLine, SUBCOMMANDS } from './command-line.ts';
import { complete, parsePartial } from './complete.ts';
import { helpText, usageHint } from './help.ts';
import { BackupError } from './commands/local-backups/tasks.ts';
import { PACKAGE_ROOT } from './package-root.ts';
import { CommandError, UsageError } from './subcommand.ts';

async function run(args: readonly string[]): Promise<void> {
  if (args[0] === '__complete') {
    await complete(SUBCOMMANDS, args.slice(1));
    return;
  }
  const line = readCommandLine(args);
  if ('options' in line) await line.wants.run(line.options, line.operands);
  else if (line.wants === 'help') process.stdout.write(helpText(SUBCOMMANDS, line.topic));
  else process.stdout.write(`holdfast ${version()}\n`);
}

function version(): string {
  const file = join(PACKAGE_ROOT, 'package.json');
  const { version } = JSON.parse(readFileSync(file, 'utf8')) as { version: string };
  return version;
}

/** Returns true for expected errors, which are printed without a stack trace. */
function isExpected(error: unknown): error is Error {
  return (
    error instanceof ManifestError ||
    error instanceof FolderLockedError ||
    error instanceof PortError ||
    error instanceof DamagedFileError ||
    error instanceof LocalClusterError ||
    error instanceof BackupError ||
    error instanceof ManagementError ||
    // A file system error, such as an unwritable folder. Its message includes the path.
    (error instanceof Error && 'syscall' in error && 'path' in error)
  );
}

const args = process.argv.slice(2);
try {
  await run(args);
} catch (error) {
  if (error instanceof UsageError) {
    const [name = ''] = parsePartial(SUBCOMMANDS, args).operands;
    process.stderr.write(`holdfast: ${error.message}\n\n${usageHint(SUBCOMMANDS, name)}`);
    process.exitCode = 2;
  } else if (error instanceof CommandError) {
    process.stderr.write(`${error.message}\n`);
    process.exitCode = error.exitCode;
  } else if (isExpected(error)) {
    process.stderr.write(`${error.message}\n`);
    process.exitCode = 1;
  } else {
    throw error;
  }
}
