/**
 * Twenty planted incidents on real daemons. In each, the true cause must come first in `problem list`, `top`, the web UI
 * and a notification, and its advice must resolve it without loss of data. The short form plays only the incident with
 * five causes. The long form plays all, on three clusters at once.
 */
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Problem } from '../../src/wire/gen/mesoctl-problems.js';
import { isLong } from '../harness/long.js';
import { mesoctlPath, until } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';
import { startBrowser, visit } from '../web/browser.js';
import { signIn } from '../web/real-apps.js';
import { CAUSES, type PlantedCause } from './problems/causes.js';
import { IncidentSite, WAIT } from './problems/site.js';

/** The causes in their expected order. They are planted in reverse, so that age alone gives the wrong order. */
type Incident = readonly (keyof typeof CAUSES)[];

const FIVE_CAUSES: Incident = ['dead machine', 'firewall', 'stopped registry', 'full quota', 'crashing release'];
/** The clusters share a network namespace, so only the first uses the firewall and the registry. */
const CLUSTERS: readonly { masters?: number; incidents: readonly Incident[] }[] = [
  {
    incidents: [
      FIVE_CAUSES,
      ['firewall'],
      ['stopped registry'],
      ['stopped registry', 'release without its file'],
      ['deleted secret'],
      ['missing scheduler'],
    ],
  },
  {
    masters: 3,
    incidents: [
      ['dead follower'],
      ['dead follower', 'full quota'],
      ['dead machine'],
      ['frozen machine'],
      ['frozen machine', 'crashing release'],
      ['oversized run'],
    ],
  },
  {
    incidents: [
      ['full quota'],
      ["parent role's quota"],
      ['crashing release'],
      ['release without its file'],
      ['full disk'],
      ['full disk', 'deleted secret'],
      ['full quota', 'oversized run'],
      ['read-only sandboxes'],
    ],
  },
];
const TIMEOUT_MS = 900_000;
let browser: Browser;

beforeAll(async () => {
  browser = await startBrowser();
}, TIMEOUT_MS);
afterAll(async () => {
  await endAllPrograms();
  await browser?.close();
});

for (const [index, { incidents, masters }] of (isLong ? CLUSTERS : [{ incidents: [FIVE_CAUSES] }]).entries())
  describe.concurrent(`cluster ${index + 1}`, () => {
    const site = new IncidentSite();
    beforeAll(() => site.start(masters), TIMEOUT_MS);
    afterAll(() => site.stop(), TIMEOUT_MS);
    for (const incident of incidents)
      test(incident.join(' + '), { concurrent: false, timeout: TIMEOUT_MS }, () =>
        play(
          site,
          incident.map((name) => CAUSES[name]),
        ).finally(() => site.cleanUp()),
      );
  });

async function play(site: IncidentSite, causes: readonly PlantedCause[]): Promise<void> {
  const data = site.readData();
  expect(data).toEqual([expect.stringMatching(/^[\da-f-]{36}\n$/)]);
  for (const cause of causes) await cause.prepare?.(site);
  await site.untilProblems('the cluster is healthy', ({ length }) => length === 0);
  const messages = await site.listen();
  for (const cause of causes.toReversed()) await cause.plant(site);
  await site.untilProblems(
    'exactly the planted causes are listed, in order',
    (problems) => problems.length === causes.length && causes.every((cause, at) => matches(cause, problems[at])),
  );

  const [root] = causes as [PlantedCause];
  await checkViewers(site, causes, root);
  const headlines = () => messages.map((message) => message.split('\n')[0] ?? '');
  await until('a notification starts with the root cause', () => headlines().some((line) => root.title.test(line)), {
    ...WAIT,
    explain: () => messages.join('\n'),
  });
  // A lesser cause that was noticed earlier may have had its own message.
  expect(headlines().filter((line) => !causes.some(({ title }) => title.test(line)))).toEqual([]);

  for (const cause of causes) {
    const problems = await site.untilProblems(`${cause.title} is listed`, (all) =>
      all.some((one) => matches(cause, one)),
    );
    await followAdvice(site, cause, problems.find((one) => matches(cause, one))?.advice);
  }
  await site.untilProblems('the advice has resolved everything', ({ length }) => length === 0);
  const isRunning = async () =>
    !/deploying|failing|waiting|degraded|outdated|suspended/i.test(await site.run('app', 'list'));
  await until('all apps run', isRunning, WAIT);
  expect(site.readData()).toEqual(data);
}

function matches({ cause, impact, reason, title }: PlantedCause, problem: Problem | undefined): boolean {
  return (
    problem?.cause === cause &&
    title.test(problem.title) &&
    reason.test(problem.reason ?? '') &&
    problem.impact === impact
  );
}

async function checkViewers(site: IncidentSite, causes: readonly PlantedCause[], root: PlantedCause): Promise<void> {
  const listed = await site.run('problem', 'list');
  expect(listed.split('\n')[0]).toMatch(root.title);

  const { problems: { problems = [] } = {} } = await site.outsider.callExtension({ type: 'LIST_PROBLEMS' });
  const shared = causes.filter(({ cause }) => cause === 'MASTER' || cause === 'MACHINE');
  expect(problems.map(({ cause, impact, symptoms = [] }) => [cause, impact, symptoms])).toEqual(
    shared.map(({ cause }) => [cause, undefined, []]),
  );

  const top = new PtyProgram({
    command: process.execPath,
    args: [mesoctlPath, 'top'],
    env: site.env,
    columns: 140,
    rows: 40,
  });
  const firstProblemIn = (screen: string) =>
    screen.split('\n').find((line) => causes.some(({ title }) => title.test(line)));
  const screen = await top.waitFor('a problem', (text) => firstProblemIn(text) !== undefined, WAIT.deadlineMs);
  top.signal('SIGTERM');
  expect(firstProblemIn(screen)).toMatch(root.title);

  const { close, page } = await visit(browser, `https://${(await site.leader()).address}/ui/`, {
    ignoreHTTPSErrors: true,
  });
  page.setDefaultTimeout(WAIT.deadlineMs);
  await signIn(page, 'ann');
  const item = await page.getByRole('list', { name: 'Problems' }).getByRole('listitem').first().textContent();
  await close();
  expect(item).toMatch(root.title);
  for (const text of [listed, screen, item]) expect(text).toContain(root.impact ?? '');
}

async function followAdvice(site: IncidentSite, { byHand }: PlantedCause, advice: Problem['advice']): Promise<void> {
  for (const command of advice?.commands ?? []) {
    const args = command.split(' ').slice(1);
    // This command would prompt for the value.
    if (command.startsWith('mesoctl secret set')) args.push('--file', site.write('value', 'k'));
    // The advice first checks whether the secret exists, and it does not.
    if (command.startsWith('mesoctl secret show')) expect((await site.attempt(...args)).status).toBe(3);
    else await site.run(...args);
  }
  if (byHand === undefined) return;
  const [words, act] = byHand;
  expect(advice?.text).toMatch(words);
  await act(site, words.exec(advice?.text ?? '') as RegExpExecArray);
}
