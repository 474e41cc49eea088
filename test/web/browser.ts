/** Starts Chromium, opens pages, and collects their problems: console errors, requests to other hosts, axe violations, overflow. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import axe, { type RunOptions } from 'axe-core';
import {
  type BrowserContext,
  type BrowserContextOptions,
  type Browser as Chromium,
  chromium,
  type Page,
} from 'playwright-core';
import { until as poll } from '../harness/process.mjs';

/** Chromium without its own user interface, which the full browser builds for each context even when it is headless. */
const PROGRAM = 'chromium-headless-shell';
const FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/** Of one wait. Nothing timed decides a test: another may have the machine. */
const PATIENCE_MS = 110_000;
/** Of a case, with all its waits. */
export const CASE_MS = 280_000;

/** Returns MESOCTL_CHROMIUM if it is set, and otherwise the program on the PATH. */
function findChromium(): string {
  const candidates = (process.env.PATH ?? '').split(delimiter).map((folder) => join(folder, PROGRAM));
  const path = process.env.MESOCTL_CHROMIUM ?? candidates.find((candidate) => existsSync(candidate));
  if (path === undefined) throw new Error(`Cannot find ${PROGRAM} on the PATH: apt-get install ${PROGRAM}`);
  return path;
}

export function startBrowser(): Promise<Chromium> {
  return chromium.launch({ executablePath: findChromium(), args: FLAGS });
}

export type Browser = Pick<Chromium, 'newContext'>;

/**
 * Lends the browser to a case, and closes what it opened: at its end, or when its time is over. Then the call in which it hangs fails, and
 * says where that is: `evaluate` and keys have no deadline of their own.
 */
export async function lendBrowser(browser: Browser, use: (lent: Browser) => Promise<void>): Promise<void> {
  const contexts: BrowserContext[] = [];
  const close = (reason: string) => Promise.allSettled(contexts.map((context) => context.close({ reason })));
  const timer = setTimeout(() => void close(`still waiting ${CASE_MS} ms after the case began`), CASE_MS);
  try {
    await use({
      async newContext(options) {
        const context = await browser.newContext(options);
        context.setDefaultTimeout(PATIENCE_MS);
        contexts.push(context);
        return context;
      },
    });
  } finally {
    clearTimeout(timer);
    await close('the case is over');
  }
}

export interface Visit {
  readonly page: Page;
  /** What was wrong with it until now, one line each. */
  readonly complaints: string[];
  /** What its master has sent it until now, message by message. */
  readonly heard: readonly string[];
  close(): Promise<void>;
}

export async function visit(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Visit> {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
  const page = await context.newPage();
  const complaints: string[] = [];
  const { host } = new URL(url);
  page.on('console', (message) => {
    if (['error', 'warning'].includes(message.type())) complaints.push(`console: ${message.text()}`);
  });
  await page.addInitScript(() =>
    addEventListener('securitypolicyviolation', ({ violatedDirective, blockedURI }) =>
      console.error(`against the policy: ${violatedDirective} ${blockedURI}`),
    ),
  );
  page.on('pageerror', (error) => complaints.push(`thrown: ${error.message}`));
  page.on('request', (request) => {
    const asked = new URL(request.url());
    if (asked.protocol !== 'data:' && asked.host !== host) complaints.push(`asks another host: ${request.url()}`);
  });
  const heard: string[] = [];
  page.on('websocket', (socket) => socket.on('framereceived', ({ payload }) => heard.push(String(payload))));
  await page.goto(url);
  await page.waitForSelector('h1');
  return { page, complaints, heard, close: () => context.close() };
}

/** Agents on the map are small; each is in the table beside it as well (WCAG 2.5.8, "Equivalent"). */
const SMALL_TARGET = 'class="square"';

/** What axe finds, by all its rules or the named ones. */
export async function judge(page: Page, rules: readonly string[] | undefined): Promise<readonly string[]> {
  if ((await page.evaluate('typeof axe')) === 'undefined') await page.evaluate(axe.source);
  const chosen: RunOptions =
    rules === undefined ? { rules: { 'target-size': { enabled: true } } } : { runOnly: [...rules] };
  const violations = await page.evaluate(
    async (options) => (await (globalThis as unknown as { axe: typeof axe }).axe.run(options)).violations,
    // Without `resultTypes`, axe computes a selector for every element that passes a rule.
    { ...chosen, resultTypes: ['violations'] } satisfies RunOptions,
  );
  return violations.flatMap(({ id, nodes }) => {
    const wrong = nodes.filter(({ html }) => id !== 'target-size' || !html.includes(SMALL_TARGET));
    const [first] = wrong;
    return first === undefined ? [] : `axe ${id}: ${first.html} (${wrong.length}) ${first.failureSummary}`;
  });
}

/** Whether the page scrolls sideways. */
export async function measure(page: Page): Promise<readonly string[]> {
  const excess = await page.evaluate('document.documentElement.scrollWidth - innerWidth');
  return Number(excess) > 0 ? [`${excess} px wider than the screen`] : [];
}

/** Not `waitForFunction`: it evaluates texts, which the Content-Security-Policy of the pages forbids. */
export function until<T>(
  what: string,
  probe: () => T | undefined | false | Promise<T | undefined | false>,
): Promise<T> {
  return poll(what, probe, { deadlineMs: PATIENCE_MS, pollMs: 50 });
}
