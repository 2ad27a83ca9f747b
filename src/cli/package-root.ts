/** The folder of package.json. This file is two folders below it, both in the sources and in a build. */
import { join } from 'node:path';

export const PACKAGE_ROOT = join(import.meta.dirname, '../..');
