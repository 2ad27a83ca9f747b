/** Operates the console in headless Chromium, through the roles and labels that a screen reader would use. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import axe from 'axe-core';
import { type Browser, chromium, type Locator, type Page } from 'playwright-core';

const TIMEOUT_MS = 120_000;
const WIDE = { width: 1280, height: 800 };
const NARROW = { width: 390, height: 800 };

export function launchChromium(): Promise<Browser> {
  const onPath = (process.env['PATH'] ?? '').split(delimiter).map((one) => join(one, 'chromium'));
  const executablePath = process.env['CHROMIUM'] ?? onPath.find((path) => existsSync(path));
  if (executablePath === undefined) throw new Error('put chromium on PATH, or set CHROMIUM');
  const onlyLoopback = '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1';
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--disable-sync',
    '--no-proxy-server',
    onlyLoopback,
  ];
  return chromium.launch({ executablePath, args });
}

export class ConsoleTab {
  readonly page: Page;
  /** Script errors, violations of the content security policy, and requests outside the console's URL. */
  readonly faults: string[] = [];

  static async open(browser: Browser, url: string): Promise<ConsoleTab> {
    const tab = new ConsoleTab(
      await browser.newPage({ viewport: WIDE, reducedMotion: 'reduce' }),
      url,
    );
    await tab.page.goto(url);
    return tab;
  }

  private constructor(page: Page, url: string) {
    this.page = page;
    page.setDefaultTimeout(TIMEOUT_MS);
    page.on('pageerror', (error) => this.faults.push(error.message));
    page.on('console', (message) => {
      if (message.text().includes('Content Security Policy')) this.faults.push(message.text());
    });
    page.on('request', (request) => {
      if (!request.url().startsWith(url)) this.faults.push(request.url());
    });
  }

  find(role: Parameters<Page['getByRole']>[0], name: string | RegExp): Locator {
    return this.page.getByRole(role, { name, exact: true }).first();
  }

  click(role: 'button' | 'link' | 'tab', name: string | RegExp): Promise<void> {
    return this.find(role, name).click();
  }

  waitForText(text: string | RegExp): Promise<void> {
    return this.page.getByText(text, { exact: true }).filter({ visible: true }).first().waitFor();
  }

  /** Waits until the open cluster has no change in progress and no problem, except a disk that other tests slow. */
  async waitUntilSettled(): Promise<void> {
    const main = this.page.getByRole('main');
    const problem = this.page.getByRole('alert').filter({ hasNotText: /^Disk/ });
    await main
      .filter({ has: this.page.getByText(/^(?:Healthy|DiskSlow)$/) })
      .filter({ hasNot: problem.or(this.page.getByRole('status')) })
      .waitFor();
  }

  /** Fills in the open form, by label, and opens its review. */
  async review(fields: Readonly<Record<string, string>>): Promise<void> {
    for (const [label, value] of Object.entries(fields))
      await this.find('textbox', label).fill(value);
    await this.click('button', 'Review');
    await this.find('button', 'Apply').waitFor();
  }

  async apply(): Promise<void> {
    await this.click('button', 'Apply');
    await this.page.getByRole('dialog').waitFor({ state: 'detached' });
  }

  /** Runs a command in the prompt and returns the reply. */
  async run(command: string): Promise<string> {
    await this.click('tab', 'Prompt');
    await this.find('textbox', 'Command').fill(command);
    const replies = this.find('log', 'Replies').locator('> div > p');
    const earlier = await replies.count();
    await this.page.keyboard.press('Enter');
    return await replies.nth(earlier).innerText();
  }

  /** Returns the name of the member that the map shows as the shard's primary. */
  primaryOf(shard: string): Promise<string> {
    const card = this.find('region', `Shard ${shard}`).getByRole('article', { name: /, primary/ });
    return card.locator('p').first().innerText();
  }

  /**
   * Returns the serious accessibility and layout faults of the page, in a wide light and a narrow dark window. If
   * `CONSOLE_SCREENSHOTS` names a folder, it checks all four combinations and saves a picture of each.
   */
  async audit(name: string): Promise<string[]> {
    const { page } = this;
    const folder = process.env['CONSOLE_SCREENSHOTS'];
    const variants = [
      ['light', NARROW],
      ['dark', WIDE],
      ['dark', NARROW],
      ['light', WIDE],
    ] as const;
    const found: string[] = [];
    if (await page.evaluate('window.axe === undefined')) await page.evaluate(axe.source);
    for (const [colorScheme, size] of variants.slice(folder === undefined ? 2 : 0)) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(size);
      await page.locator(`html[data-mantine-color-scheme=${colorScheme}]`).waitFor();
      await page.evaluate(TRANSITIONS_ENDED);
      const label = `${name}-${colorScheme}-${size.width}`;
      found.push(...(await faultsOf(page)).map((fault) => `${label}: ${fault}`));
      if (folder !== undefined)
        await page.screenshot({
          path: join(folder, `${label}.png`),
          fullPage: true,
          caret: 'initial',
        });
    }
    return found;
  }
}

const TRANSITIONS_ENDED = `Promise.allSettled(
  document.getAnimations().filter((one) => one instanceof CSSTransition).map((one) => one.finished))`;

async function faultsOf(page: Page): Promise<string[]> {
  const violations = await page.evaluate<axe.Result[]>(
    `axe.run({ resultTypes: ['violations'], preload: false }).then((result) => result.violations)`,
  );
  const faults = violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
  const overflows = await page.evaluate('document.documentElement.scrollWidth > innerWidth');
  return overflows === true ? [...faults, 'the page scrolls sideways'] : faults;
}
