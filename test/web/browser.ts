/** Starts Chromium, opens pages, and collects their problems: console errors, requests to other hosts, axe violations, overflow. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import axe, { type RunOptions } from 'axe-core';
import { execa } from 'execa';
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

/** Timeout of one wait. It is generous, because results must not depend on the machine's load. */
const WAIT_TIMEOUT_MS = 110_000;
/** Timeout of a whole test, including all its waits. */
export const CASE_MS = 280_000;

/** Returns MESOCTL_CHROMIUM if it is set, and otherwise the program on the PATH. */
function findChromium(): string {
  const candidates = (process.env.PATH ?? '').split(delimiter).map((folder) => join(folder, PROGRAM));
  const path = process.env.MESOCTL_CHROMIUM ?? candidates.find((candidate) => existsSync(candidate));
  if (path === undefined) throw new Error(`Cannot find ${PROGRAM} on the PATH: apt-get install ${PROGRAM}`);
  return path;
}

export async function startBrowser(): Promise<Chromium> {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-browser-'));
  const library = join(directory, 'hide-network-changes.so');
  await execa`gcc -shared -fPIC -Wall -Wextra -Werror -o ${library} ${import.meta.dirname}/hide-network-changes.c`;
  const env = { ...process.env, LD_PRELOAD: library };
  const browser = await chromium.launch({ executablePath: findChromium(), args: FLAGS, env });
  return browser.once('disconnected', () => rmSync(directory, { recursive: true }));
}

export type Browser = Pick<Chromium, 'newContext'>;

/**
 * Passes the browser to a test, and closes the test's contexts when it finishes or times out. Closing them makes a
 * hanging call fail with its location; `evaluate` and keyboard calls have no timeout of their own.
 */
export async function withScopedBrowser(browser: Browser, use: (lent: Browser) => Promise<void>): Promise<void> {
  const contexts: BrowserContext[] = [];
  const close = (reason: string) => Promise.allSettled(contexts.map((context) => context.close({ reason })));
  const timer = setTimeout(() => void close(`still waiting ${CASE_MS} ms after the case began`), CASE_MS);
  try {
    await use({
      async newContext(options) {
        const context = await browser.newContext(options);
        context.setDefaultTimeout(WAIT_TIMEOUT_MS);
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
  /** Problems found so far, such as console errors and requests to other hosts. */
  readonly errors: string[];
  /** WebSocket messages that the page has received so far. */
  readonly messages: readonly string[];
  close(): Promise<void>;
}

export async function visit(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Visit> {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
  const page = await context.newPage();
  const errors: string[] = [];
  const { host } = new URL(url);
  page.on('console', (message) => {
    if (['error', 'warning'].includes(message.type())) errors.push(`console: ${message.text()}`);
  });
  await page.addInitScript(() =>
    addEventListener('securitypolicyviolation', ({ violatedDirective, blockedURI }) =>
      console.error(`against the policy: ${violatedDirective} ${blockedURI}`),
    ),
  );
  page.on('pageerror', (error) => errors.push(`thrown: ${error.message}`));
  page.on('request', (request) => {
    const asked = new URL(request.url());
    if (asked.protocol !== 'data:' && asked.host !== host) errors.push(`asks another host: ${request.url()}`);
  });
  const messages: string[] = [];
  page.on('websocket', (socket) => socket.on('framereceived', ({ payload }) => messages.push(String(payload))));
  await page.goto(url);
  await page.waitForSelector('h1').catch((cause: unknown) => {
    throw new Error(`${url} has no heading after ${messages.length} messages. ${errors.join('\n')}`, { cause });
  });
  return { page, errors, messages, close: () => context.close() };
}

/**
 * Agent squares on the map are exempt from the target size rule, because the table repeats them (WCAG 2.5.8,
 * "Equivalent").
 */
const SMALL_TARGET = 'class="square"';

/** Returns the accessibility violations that axe finds with `rules`, or with all rules if it is undefined. */
export async function findAxeViolations(page: Page, rules: readonly string[] | undefined): Promise<readonly string[]> {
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

/** Returns a message if the page overflows horizontally, and an empty list otherwise. */
export async function findHorizontalOverflow(page: Page): Promise<readonly string[]> {
  const excess = await page.evaluate('document.documentElement.scrollWidth - innerWidth');
  return Number(excess) > 0 ? [`${excess} px wider than the screen`] : [];
}

/**
 * Polls `probe`. Playwright's `waitForFunction` evaluates strings, which the pages' Content-Security-Policy forbids.
 */
export function until<T>(
  what: string,
  probe: () => T | undefined | false | Promise<T | undefined | false>,
): Promise<T> {
  return poll(what, probe, { deadlineMs: WAIT_TIMEOUT_MS, pollMs: 50 });
}
