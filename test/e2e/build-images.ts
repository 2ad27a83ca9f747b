/**
 * Builds the two images of the e2e tests and loads them into the cluster's nodes. Run as a program, it prints the
 * variables that make a later `npm run e2e` use these images; CI does this while other tests run.
 */
import { rmSync } from 'node:fs';
import { driver } from './choose-driver.ts';
import type { Driver } from './driver.ts';
import { clientsImage, holdfastImage, makeClientsFolder, PROJECT_FOLDER } from './images.ts';

export async function buildImages(cluster: Driver): Promise<void> {
  if (process.env['E2E_IMAGE'] === undefined) {
    await cluster.buildAndLoadImage(holdfastImage(), PROJECT_FOLDER);
  }
  if (process.env['E2E_CLIENTS_IMAGE'] === undefined) {
    const folder = makeClientsFolder();
    await cluster.buildAndLoadImage(clientsImage(), folder);
    rmSync(folder, { recursive: true });
  }
}

if (import.meta.main) {
  await buildImages(driver());
  console.log(`export E2E_IMAGE=${holdfastImage()} E2E_CLIENTS_IMAGE=${clientsImage()}`);
}
