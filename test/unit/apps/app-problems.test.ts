/** Tests how the commands report an app with problems. */
import { describe, expect, test } from 'vitest';
import { appToJson } from '../../../src/cli/workloads/app/app-json.js';
import { describeApp } from '../../../src/cli/workloads/app/show-app.js';
import { describeChange } from '../../../src/services/api/messages/describe-change.js';
import { dueTimeText } from '../../../src/services/api/messages/due-time.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { withAppWarnings } from '../../../src/views/explain/app-warnings.js';
import { explainApp, explainAppState } from '../../../src/views/explain/explain-app.js';
import type { ExplainClient } from '../../../src/views/explain/explanation.js';
import { appRow, instanceRows } from '../../../src/views/fields/services/app-rows.js';
import { schemaErrors } from '../../harness/schemas.js';
import { reportOf, VERSION } from './fixtures.js';

const AT = Date.parse(VERSION);
const ID = 'web.instance-7f3a';
const ROLLOUT = { appId: '/web', deploymentId: 'd1', from: 'old', to: VERSION, instancesBefore: 1, progressAt: AT };

function instanceOf(incarnation: number, more: object = {}): NonNullable<AppReport['instances']>[number] {
  const place = { agentId: 'S1', host: 'node-1', values: {}, ports: [31_000], launchedAt: AT + incarnation };
  const names = { id: ID, appId: '/web', taskId: `${ID}._app.${incarnation}`, incarnation, version: VERSION };
  return { ...names, phase: 'running', phaseSince: AT, place, health: [], isReady: true, ...more };
}

test('an outdated app is shown with the command that finishes its deployment', () => {
  const problem = {
    kind: 'app',
    id: '/web',
    code: 'outdated',
    severity: 'waiting',
    summary: 'is outdated',
    since: AT,
  } as const;
  const rollout = { ...ROLLOUT, state: 'cancelled' } as const;
  const report = reportOf({}, { state: 'outdated', outdated: 1, problem, rollout });
  const text = '1 instance still runs an earlier definition';
  expect(describeApp(report, AT / 1000)).toMatch(new RegExp(`^web outdated, .*${text}`, 's'));
  expect(explainAppState(report)).toMatchObject({
    summary: expect.stringContaining('the deployment was cancelled'),
    commands: ['mesoctl app resume web', 'mesoctl app abort web'],
  });
  expect(appRow(report).note).toBe('web: the deployment was cancelled.');
  expect(describeChange(report, report.spec).hasChanges).toBe(true);
  expect(schemaErrors('app-list', [appToJson(report)])).toEqual([]);
});

test.each([
  ['ready again', 1, {}],
  ['starting', 0, { phase: 'starting', isReady: false }],
])('why app names the check that killed the last task while its replacement is %s', (_, ready, more) => {
  const message = 'health check COMMAND failed: no database';
  const lastFailure = {
    appId: '/web',
    taskId: 't',
    host: 'node-1',
    state: 'TASK_KILLED',
    message,
    version: VERSION,
    at: AT,
  } as const;
  const report = reportOf({}, { ready, lastFailure, instances: [instanceOf(2, more)] });
  expect(explainAppState(report).summary).toContain(`Last failure: ${message}.`);
});

test('the page of an app shows the port of an agent with the host of that agent', () => {
  const task = { state: 'TASK_RUNNING', addresses: [{ ipAddress: '10.200.0.2', protocol: 'IPv4' }] };
  const [row] = instanceRows(reportOf({}, { instances: [instanceOf(1, { task })] }), undefined);
  expect(row?.address).toBe('node-1:31000');
});

test.each([
  ['Europe/Berlin', '2027-01-01T01:00:00Z', '2027-01-01 02:00:00 +01:00'],
  ['Europe/Berlin', '2027-07-01T00:00:00Z', '2027-07-01 02:00:00 +02:00'],
  ['America/St_Johns', '2027-01-01T01:00:00Z', '2026-12-31 21:30:00 -03:30'],
  ['UTC', '2027-01-01T01:00:00Z', '2027-01-01 01:00:00 +00:00'],
])('a due time of a job is written in its time zone %s', (timezone, at, text) => {
  const schedule = {
    id: 'a',
    cron: '',
    startingDeadlineSeconds: 0,
    concurrencyPolicy: 'ALLOW',
    enabled: true,
  } as const;
  expect(dueTimeText(Date.parse(at), [{ ...schedule, timezone }])).toBe(text);
});

test('why does not blame the health check of a task that is being killed', () => {
  const health = [{ isAlive: false, consecutiveFailures: 1, lastFailureCause: 'connect ECONNREFUSED' }];
  const instances = [instanceOf(1, { isReady: false, health, task: { state: 'TASK_KILLING', addresses: [] } })];
  expect(explainAppState(reportOf({}, { ready: 0, instances }))).toMatchObject({
    summary: expect.stringContaining('its task on node-1 is being killed'),
    commands: ['mesoctl agent show node-1'],
  });
});

test.each([
  [{ protocol: 'TCP' }, 'listens on the checked port'],
  [{ protocol: 'COMMAND', command: { value: 'true' } }, 'Check its logs'],
])('why suggests a first step for the failing check %j', (check, step) => {
  const health = [{ isAlive: false, consecutiveFailures: 1, lastFailureCause: 'connect ECONNREFUSED' }];
  const instances = [instanceOf(1, { isReady: false, health })];
  expect(explainAppState(reportOf({ healthChecks: [check] }, { ready: 0, instances })).first_step).toContain(step);
});

describe('why app, while a replacement waits for an offer', () => {
  const client = {
    why: async () => ({ summary: 'It fits on node-1.', first_step: 'Wait.' }),
    callExtension: async () => ({}),
  } as unknown as ExplainClient;
  const wait = { count: 1, since: AT, delayLeftMs: 0, offers: { processed: 0, unused: 0, rejects: [] } };
  const instances = [instanceOf(2, { phase: 'waiting', place: undefined, isReady: false })];
  const summaryAfterFailureOf = async (version: string) => {
    const failure = { appId: '/web', taskId: 'a', host: 'node-1', message: 'health check failed', version, at: AT };
    const report = reportOf({}, { ready: 0, wait, instances, lastFailure: { ...failure, state: 'TASK_KILLED' } });
    return (await explainApp(report, client, new AbortController().signal)).summary;
  };
  const WAITING = 'web has 0 of 1 instance ready: no agent has offered resources for it.';

  test('names the failure of its predecessor', async () => {
    expect(await summaryAfterFailureOf(VERSION)).toBe(
      `${WAITING} Last failure: health check failed. It fits on node-1.`,
    );
  });

  test('omits the failure of an earlier definition', async () => {
    expect(await summaryAfterFailureOf('old')).toBe(`${WAITING} It fits on node-1.`);
  });
});

describe('the commands that a warning suggests', () => {
  function suggest(fields: object, verdict = {}) {
    const report = reportOf({});
    const changed = { ...report, verdict: { state: 'ok', subject: { name: 'web' }, ...verdict }, ...fields };
    return withAppWarnings(changed as never, { summary: '' })
      .commands?.join(', ')
      .replaceAll('mesoctl ', '');
  }

  test.each([
    ['restarted', {}, 'app logs web --previous'],
    ['restarted', { state: 'failed' }, undefined],
    ['restarted', { advice: {} }, undefined],
    ['restarted', { advice: {}, code: 'stabilizing' }, 'app logs web --previous'],
    ['rolled-back', {}, 'app logs web --previous, app history web'],
    ['outdated', {}, 'app resume web, app abort web'],
    ['unplaced', {}, undefined],
  ])('for the problem %s and a verdict with %j are: %s', (code, verdict, commands) => {
    expect(suggest({ problem: { code } }, verdict)).toBe(commands);
  });

  const CORRECT = 'secret set db, secret rollback db, app restart web';
  test.each([
    [{}, {}, 'app restart web --force'],
    [{ state: 'running' }, {}, CORRECT],
    [{ state: 'running', problem: undefined }, {}, undefined],
    [{ wanted: 0 }, {}, undefined],
    [{ awaitedSecret: {} }, {}, undefined],
    [{}, { update: undefined }, undefined],
    [{}, { update: { state: 'held' } }, CORRECT],
    [{}, { version: 2 }, undefined],
    [{}, { version: 2, running: [{ version: 2 }, { version: 1 }] }, CORRECT],
  ])('for an app with %j and an outdated secret with %j are: %s', (fields, secret, commands) => {
    const secrets = [{ name: 'db', version: 1, newest: 2, running: [], update: { state: 'failed' }, ...secret }];
    expect(suggest({ state: 'failing', problem: { code: 'secret-outdated' }, secrets, ...fields })).toBe(commands);
  });
});
