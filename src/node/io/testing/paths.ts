/** Provides the I/O paths that tests run on. `.ci/run` fails if the native module is missing. */
import { choosePath, transportOf } from '#node/io/paths.ts';
import type { IoPath, Transport } from '#node/io/transport.ts';

export const HAS_NATIVE_MODULE = choosePath('auto').path === 'native';

export const AVAILABLE_PATHS: readonly IoPath[] = HAS_NATIVE_MODULE
  ? ['native', 'portable']
  : ['portable'];

/** The transport that a member in local mode would use, which HOLDFAST_IO_PATH selects. */
export function testTransport(): Transport {
  const isPortable = process.env['HOLDFAST_IO_PATH'] === 'portable';
  return transportOf(choosePath(isPortable ? 'portable' : 'auto').path);
}
