/** Runs an archiver or a replicator as a process, whose argument is the path of the configuration file. */
import { type Logger, pino } from 'pino';

/** Exits with the status that `main` returns. If `main` rejects, it logs `failure` and exits with status 2. */
export async function runProgram(
  failure: string,
  main: (configPath: string, log: Logger) => Promise<number>,
): Promise<never> {
  const log = pino({ base: null });
  try {
    const path = process.argv.at(2);
    if (path === undefined) throw new Error('missing argument: the path of the configuration file');
    process.exit(await main(path, log));
  } catch (error) {
    log.fatal({ error: error instanceof Error ? error.message : String(error) }, failure);
    process.exit(2);
  }
}
