/** Uses `holdfast console` in Chromium, as an administrator and with a read-only ServiceAccount. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ConsoleTab, launchChromium } from '#console/testing/browser.ts';
import { serveConsole } from '#console/testing/console-process.ts';
import { acl, Namespace, secret, user } from './cluster.ts';
import { kubectl } from './shell.ts';

const PATIENCE = { timeout: 60_000 };
let namespace: Namespace;
let browser: Browser;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-console');
  await namespace.apply(
    secret('app-password', { password: 'app-password-0123456789' }),
    user('app', 'on ~app:* +@read +@write', ['app-password']),
    acl('apps', ['app']),
  );
  browser = await launchChromium();
});

afterAll(async () => {
  await browser.close();
  await namespace.drop();
});

async function open(...flags: string[]) {
  const server = await serveConsole('console', '--namespace', namespace.name, ...flags);
  onTestFinished(() => server.stop());
  const tab = await ConsoleTab.open(browser, server.url);
  onTestFinished(() => tab.page.close());
  return { tab, url: server.url };
}

async function viewerKubeconfig(): Promise<string> {
  const account = `--serviceaccount=${namespace.name}:viewer`;
  await namespace.kubectl('create', 'serviceaccount', 'viewer');
  await namespace.kubectl('create', 'rolebinding', 'viewer', '--clusterrole=view', account);
  const config = JSON.parse(await kubectl(['config', 'view', '--minify', '--flatten', '-o=json']));
  config.users[0].user = { token: (await namespace.kubectl('create', 'token', 'viewer')).trim() };
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-viewer-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'config'), JSON.stringify(config));
  return join(folder, 'config');
}

test('an administrator creates a cluster, writes as a limited user and fails over', async () => {
  const { tab } = await open();
  await tab.click('button', 'Create cluster');
  await tab.find('radio', 'Require a login').check();
  await tab.find('combobox', 'ACL').fill('apps');
  await tab.review({ Name: 'shop', Shards: '2' });
  await tab.apply();
  await namespace.ready('shop');
  await namespace.settled('shop');
  await tab
    .find('region', 'Shard 0002')
    .getByText(/^Slots \d/)
    .waitFor();
  await tab.find('region', 'Throughput').waitFor();

  await tab.click('tab', 'Prompt');
  await tab.click('button', 'Log in');
  // The keys are on different shards, so one command is redirected.
  for (const key of ['app:{a}', 'app:{b}']) expect(await tab.run(`SET ${key} hello`)).toBe('OK');
  expect(await tab.run('GET other')).toContain('NOPERM');

  await tab.click('tab', 'Overview');
  const before = await tab.primaryOf('0001');
  await tab.click('button', 'Fail over shard 0001');
  await tab.find('textbox', 'Type shop to confirm').fill('shop');
  await tab.click('button', 'Fail over');
  await tab.click('button', 'Done');
  await expect.poll(() => tab.primaryOf('0001'), PATIENCE).not.toBe(before);
  expect(await tab.run('GET app:{b}')).toBe('"hello"');
  expect(tab.faults).toEqual([]);
});

test('a read-only ServiceAccount sees the cluster, and the reason for each disabled action', async () => {
  const { tab, url } = await open('--kubeconfig', await viewerKubeconfig());
  await tab.click('link', 'shop');
  expect(await tab.primaryOf('0001')).toMatch(/^shop-0001-00\d$/);
  for (const name of [
    'Scale',
    'Edit',
    'Back up',
    'Restart shop',
    'Delete shop',
    'Fail over shard 0001',
  ]) {
    const button = tab.find('button', name);
    await expect
      .poll(() => button.getAttribute('aria-description'), PATIENCE)
      .toMatch(/^You lack permission/);
    expect(await button.isDisabled()).toBe(true);
  }
  expect(await tab.audit('read-only')).toEqual([]);
  await tab.click('tab', 'Logs');
  await tab.waitForText('info');
  await tab.click('tab', 'Keys');
  await tab.waitForText(/pods\/portforward/);

  const response = await fetch(`${url}api/restart`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ namespace: namespace.name, name: 'shop', confirmation: 'shop' }),
  });
  expect(response.status).toBe(403);
  expect(tab.faults).toEqual([]);
});
