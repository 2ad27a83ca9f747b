/** Builds the manual as a site, which fails on a dead link, and reads it in a browser. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { preview } from 'vite';
import { expect, onTestFinished, test } from 'vitest';
import { ConsoleTab, launchChromium } from '#console/testing/browser.ts';
import { ROOT } from '../tiers/test-files.ts';

test('a reader finds a page through the search, and opens its example', async () => {
  await promisify(execFile)(process.execPath, ['tools/docs/site/main.ts'], { cwd: ROOT });
  const server = await preview({
    configFile: false,
    root: join(ROOT, '.cache/site'),
    preview: { host: '127.0.0.1', port: 0 },
  });
  onTestFinished(() => server.close());
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const { page, faults } = await ConsoleTab.open(browser, server.resolvedUrls?.local[0] ?? '');
  await page.waitForLoadState('networkidle');
  expect(await page.getByRole('main').innerText()).toMatch(/^Durable writes\. /m);
  expect(await page.evaluate('document.documentElement.scrollWidth <= innerWidth')).toBe(true);
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').fill('loss of the namespace');
  await page.getByRole('link', { name: /Go to production.*Restore after/ }).click();
  await page.getByRole('link', { name: 'production.yaml' }).click();
  await expect.poll(() => page.getByRole('main').innerText()).toContain('kind: ACL');
  expect(faults).toEqual([]);
}, 900_000);
