/** The folder that contains package.json. This file is two levels below it, in both the sources and the build. */
import { join } from 'node:path';

export const PACKAGE_ROOT = join(import.meta.dirname, '../..');
