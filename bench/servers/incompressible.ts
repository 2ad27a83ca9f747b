/** Creates values without repeated text. Otherwise an RDB file would compress to a tenth of the data. */
import { createHash } from 'node:crypto';

export function incompressible(bytes: number): string {
  return createHash('shake256', { outputLength: bytes }).digest('hex').slice(0, bytes);
}
