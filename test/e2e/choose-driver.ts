/**
 * Selects the driver that controls the test cluster's nodes. `E2E_DRIVER` names an executable with the commands
 * `build-image IMAGE FOLDER`, `node stop|start|freeze|thaw NODE`, `cut NODE NODE|control` and `heal`. If it is unset,
 * the tests use kind, whose nodes are Docker containers.
 */
import type { Driver } from './driver.ts';
import { execDriver } from './driver-exec.ts';
import { kindDriver } from './driver-kind.ts';

export function driver(): Driver {
  const executable = process.env['E2E_DRIVER'];
  return executable === undefined || executable === '' ? kindDriver() : execDriver(executable);
}
