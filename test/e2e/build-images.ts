/**
 * Builds the two images of the e2e tests and loads them into the cluster's nodes. Run as a program, it prints the
 * variables that make a later `npm run e2e` use these images; CI does this while other tests run.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { driver } from './choose-driver.ts';
import type { Driver } from './driver.ts';
import { clientsImage, holdfastImage, makeClientsFolder, PROJECT_FOLDER } from './images.ts';

const BASE_IMAGE = 'node:26-bookworm-slim';

/** Builds a substitute for the base image of both Dockerfiles if the driver neither has it nor can pull it. */
async function provideBaseImage(cluster: Driver): Promise<void> {
  const folder = join(import.meta.dirname, 'base-image');
  try {
    await cluster.buildAndLoadImage('holdfast-base:probe', join(folder, 'probe'));
  } catch {
    console.error(`e2e: ${BASE_IMAGE} is not available, so a substitute is built`);
    await cluster.buildAndLoadImage(BASE_IMAGE, join(folder, 'substitute'));
  }
}

export async function buildImages(cluster: Driver): Promise<void> {
  const isGiven = ['E2E_IMAGE', 'E2E_CLIENTS_IMAGE'].every((name) => name in process.env);
  if (process.env['E2E_DRIVER'] && !isGiven) await provideBaseImage(cluster);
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
