/** The `test` function of the web tier. It provides a browser and generated clusters, and closes them after each test. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser as Chromium, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { findInvalidCommands } from '../harness/parse-commands.js';
import type { StreamMasterOptions } from '../harness/stream-master.js';
import { startWebCluster, type WebCluster } from '../harness/web-cluster.js';
import {
  type Browser,
  CASE_MS,
  findAxeViolations,
  findHorizontalOverflow,
  startBrowser,
  withScopedBrowser,
} from './browser.js';

export interface WebFixture {
  readonly browser: Browser;
  /** Starts a cluster whose tasks and agents change continuously. */
  startLive(): Promise<WebCluster>;
  /**
   * Starts a cluster that changes only when the test publishes an event. Tests that click on rows need one, because rows
   * of a live cluster move. By default all its agents are active and all its tasks run.
   */
  startStatic(options?: Partial<StreamMasterOptions>): Promise<WebCluster>;
}

export const PHONE = { viewport: { width: 360, height: 780 }, hasTouch: true, isMobile: true };

/** A live cluster starts with this much history, so that its pages also show failed tasks and events. */
export const HISTORY_MS = 30_000;

/** Call it once at the top of a test file. The tests of the file share one Chromium, and each gets its own contexts. */
export function createWebTest() {
  // When the browser contexts are closed at CASE_MS, the test needs time to report where it was waiting.
  vi.setConfig({ testTimeout: CASE_MS + 20_000 });
  let chromium: Chromium;
  beforeAll(async () => {
    chromium = await startBrowser();
  });
  afterAll(() => chromium?.close());
  return test.extend<{ web: WebFixture }>({
    // biome-ignore lint/correctness/noEmptyPattern: vitest requires a destructuring pattern as the first parameter
    async web({}, use) {
      const clusters: WebCluster[] = [];
      const start = async (options: Partial<StreamMasterOptions>) => {
        const cluster = await startWebCluster({ agents: 60, tasks: 400, clusterName: 'prod', ...options });
        clusters.push(cluster);
        return cluster;
      };
      await withScopedBrowser(chromium, (browser) =>
        use({
          browser,
          startLive: () => start({ startUnixMs: Date.now() - HISTORY_MS }),
          startStatic: (options) => start({ freezeAfterMs: 0, ...options }),
        }),
      );
      await Promise.all(clusters.map((cluster) => cluster.close()));
    },
  });
}

export function urlOf({ port }: WebCluster, path = '/'): string {
  return `http://127.0.0.1:${port}/ui${path}`;
}

/** Saves NAME.png in the directory MESOCTL_SCREENSHOTS. Does nothing if that variable is not set. */
export async function saveScreenshot(page: Page, name: string): Promise<void> {
  const directory = process.env.MESOCTL_SCREENSHOTS;
  if (directory === undefined || directory === '') return;
  mkdirSync(directory, { recursive: true });
  await page.screenshot({ path: join(directory, `${name}.png`) });
}

/** Checks that the command line accepts the commands that the page's dialogs and forms show. */
export async function checkCommands(page: Page): Promise<void> {
  for (const script of await page.locator('.equivalent-command code').allTextContents())
    expect.soft(await findInvalidCommands(script)).toEqual([]);
}

/** Checks the page's commands, and its accessibility and width in both themes and at the size of a phone. */
export async function checkAppearance(page: Page, name: string): Promise<void> {
  await checkCommands(page);
  const desktop = { width: 1440, height: 900 };
  await page.mouse.move(0, 0);
  for (const variant of ['phone', 'dark', 'light'] as const) {
    await page.setViewportSize(variant === 'phone' ? PHONE.viewport : desktop);
    await page.emulateMedia({ colorScheme: variant === 'dark' ? 'dark' : 'light' });
    await saveScreenshot(page, `${name}-${variant}`);
    const violations = await findAxeViolations(page, variant === 'dark' ? ['color-contrast'] : undefined);
    expect.soft([...violations, ...(await findHorizontalOverflow(page))], `${name}, ${variant}`).toEqual([]);
  }
}
