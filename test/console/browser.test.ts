/** Manages real local clusters through the console in Chromium. Each test continues from the previous one. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, assert, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Kubernetes } from '#cli/testing/kubernetes.ts';
import { ConsoleTab, launchChromium } from '#console/testing/browser.ts';
import { type ConsoleProcess, serveConsole } from '#console/testing/console-process.ts';

const MARKUP = '<img src=x onerror=alert(1)>';
const PASSWORD = 'reader-password-0123456789';
const data = mkdtempSync(join(tmpdir(), 'holdfast-console-'));
let server: ConsoleProcess;
let browser: Browser;
let tab: ConsoleTab;

beforeAll(async () => {
  // Local mode skips the ports that are in use.
  server = await serveConsole('local', '--console', `--data=${data}`, '--base-port=28500');
  browser = await launchChromium();
  tab = await ConsoleTab.open(browser, server.url);
}, 180_000);

afterEach(() => assert.deepEqual(tab.faults.splice(0), []));

afterAll(async () => {
  await server.stop();
  await browser.close();
  rmSync(data, { recursive: true, force: true });
});

async function audit(name: string, text: string | RegExp) {
  await tab.waitForText(text);
  expect.soft(await tab.audit(name)).toEqual([]);
}

test('the first load transfers less than 500 kB', async () => {
  await audit('no-clusters', 'No clusters yet');
  const bytes = await tab.page.evaluate<number>(
    'performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)',
  );
  expect(bytes).toBeGreaterThan(100_000);
  expect(bytes).toBeLessThan(500_000);
});

test('a form creates a cluster after it has shown the YAML', async () => {
  await tab.click('button', 'Create cluster');
  await audit('create-cluster', 'Review');
  await tab.click('button', 'Point-in-time recovery');
  await tab.find('switch', /^Archive the log/).press('Space');
  await tab.review({ Name: 'shop', 'Seconds between uploads': '1' });
  await audit('review', /kind: MemoryCluster/);
  await tab.apply();
  await tab.waitUntilSettled();
});

test('markup in a key and its value stays text', async () => {
  expect(await tab.run(`SET "${MARKUP}" "value ${MARKUP}"`)).toBe('OK');
  expect(await tab.run(`JSON.SET cart $ '{"total":5}'`)).toBe('OK');
  expect(await tab.run('FT.CREATE carts ON JSON SCHEMA $.total AS total NUMERIC')).toBe('OK');
  await audit('prompt', 'OK');
  await tab.click('tab', 'Keys');
  await tab.click('button', /<img/);
  await audit('keys', `value ${MARKUP}`);
  expect(await tab.page.locator('main img').count()).toBe(0);
});

test('a failover works by keyboard, needs the name typed, and appears in the map', async () => {
  const { keyboard } = tab.page;
  const focused = tab.page.locator(':focus');
  await tab.click('tab', 'Overview');
  const before = await tab.primaryOf('0001');
  await expect.poll(() => tab.find('button', 'Fail over shard 0001').isEnabled()).toBe(true);
  await keyboard.press('Tab');
  expect(await focused.innerText()).toBe('Fail over');
  await keyboard.press('Enter');
  await tab.find('textbox', 'Type shop to confirm').and(focused).waitFor();
  await keyboard.type('sho');
  expect(await tab.find('button', 'Fail over').isDisabled()).toBe(true);
  await keyboard.type('p\n');
  await tab.find('button', 'Done').and(focused).waitFor();
  await keyboard.press('Enter');
  await expect.poll(() => tab.primaryOf('0001')).not.toBe(before);
});

test('scaling to three shards shows the diff, and then the new slot ranges', async () => {
  await tab.click('button', 'Scale');
  await tab.review({ Shards: '3' });
  await audit('scale', /^\+\s+numShards: 3/);
  await tab.apply();
  await tab
    .find('region', 'Shard 0003')
    .getByText(/^Slots \d/)
    .waitFor();
  await tab.waitUntilSettled();
  await audit('overview', 'Throughput');
});

test.each([
  ['Indexes', 'carts'],
  ['Slow log', /slow command|Duration/i],
  ['Events', 'Reason'],
  ['Logs', 'info'],
  ['Connect', 'redis-py'],
  ['Configuration', /numShards: 3/],
])('the tab %s shows its content accessibly', async (name, text) => {
  await tab.click('tab', name);
  await audit(name, text);
});

test('the tab Top keys lists the largest keys on request', async () => {
  await tab.click('tab', 'Top keys');
  await tab.click('button', 'Find large keys');
  await audit('Top keys', /in a complete scan/);
  expect(await tab.find('region', 'Keys by memory').textContent()).toContain(MARKUP);
  expect(await tab.page.locator('main img').count()).toBe(0);
});

test('a deletion appears in the history, and its row prepares a restore to the moment before', async () => {
  await tab.click('tab', 'Recovery');
  await tab.waitForText('Restorable to');
  await tab.run('DEL cart');
  await tab.click('tab', 'Recovery');
  await tab.find('textbox', 'Key').fill('cart');
  const row = tab.find('row', /deleted.*Restore to before/);
  while (!(await row.isVisible())) {
    await Promise.all([
      tab.page.waitForResponse(/history$/),
      tab.click('button', 'Search history'),
    ]);
    await tab.page.getByText('Loading…').waitFor({ state: 'detached' });
  }
  await audit('recovery', 'deleted');
  const timeMs = Date.parse(await row.getByRole('cell').first().innerText());
  await row.getByRole('button').click();
  await tab.review({ Name: 'earlier' });
  expect(await tab.page.getByRole('dialog').innerText()).toContain(
    new Date(timeMs - 1).toISOString(),
  );
  await tab.page.goBack();
});

test('a backup is restored as a new cluster with the same data', async () => {
  await tab.click('button', 'Back up');
  await tab.review({ Name: 'monday' });
  await tab.apply();
  await audit('backup', 'Ready');
  await tab.click('button', 'Restore monday');
  await tab.review({ Name: 'copy', Shards: '1' });
  await tab.apply();
  await tab.waitUntilSettled();
  expect(await tab.page.title()).toContain('copy');
  expect(await tab.run(`GET "${MARKUP}"`)).toBe(`"value ${MARKUP}"`);
  await tab.click('link', 'Clusters');
  await audit('clusters', /of 2 healthy/);
});

test('the password of a new user is never displayed', async () => {
  await tab.click('link', 'Users');
  await tab.click('button', 'Create user');
  await tab.review({ Name: 'reader', Permissions: 'on ~* +@read', Password: PASSWORD });
  expect(await tab.page.getByRole('dialog').innerText()).not.toContain(PASSWORD);
  await tab.apply();
  await tab.waitForText(/kind: User/);
  expect(await tab.page.content()).not.toContain(PASSWORD);
  await tab.click('link', 'Users');
  await audit('users', 'reader');
});

test('a lost connection replaces the data', async () => {
  await tab.click('link', 'Clusters');
  await tab.waitForText('shop');
  await server.stop();
  await audit('connection-lost', 'Connection lost');
  expect(await tab.find('link', 'shop').isVisible()).toBe(false);
});

test('a cluster that stopped following shows its source, and the writes that it may lack', async () => {
  const kube = new Kubernetes();
  await kube.start();
  onTestFinished(() => kube.stop());
  kube.refuse = ({ path }) =>
    path.endsWith('accessreviews') ? { status: 201, body: { status: { allowed: true } } } : null;
  kube.putCluster({}, (status) => ({
    ...status,
    follow: {
      phase: 'stopped',
      epoch: 1,
      source: 'redis:6379',
      findings: [{ severity: 'warning', code: 'Module', message: MARKUP }],
      streams: [{ name: '0001', offset: 81_234, time: '2026-03-01T14:30:12.345Z' }],
      stopReason: { code: 'SlotsMoved', message: 'the source moved slots', inconsistent: true },
    },
  }));
  const other = await serveConsole('console', `--kubeconfig=${kube.kubeconfig}`, '--namespace=app');
  onTestFinished(() => other.stop());
  await tab.page.close();
  tab = await ConsoleTab.open(browser, other.url);
  await tab.waitForText('Read-only');
  await tab.click('link', 'shop');
  await tab.waitForText(MARKUP);
  await audit('following', /^Writes to redis:6379 since 2026-03-01T14:30:12.345Z/);
});
