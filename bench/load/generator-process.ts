/**
 * Runs the load generator in its own process, so that it can have its own CPU: `node generator-process.ts LOAD`. It
 * takes the load and prints the result as JSON.
 */
import { generate, type Load } from './generator.ts';

try {
  const load = JSON.parse(process.argv[2]) as Load;
  process.stdout.write(`${JSON.stringify(await generate(load))}\n`);
  process.exit(0);
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
}
