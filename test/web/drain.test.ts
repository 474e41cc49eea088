/** Drains agents from the browser, on a secured cluster of real daemons. The tests run in order and share one app. */
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { WebSocket } from 'ws';
import type { OperatorClient } from '../../src/client/index.js';
import type { AgentChangeKind } from '../../src/views/operations/agents/agent-request.js';
import { WEBSOCKET_PATH } from '../../src/views/web/protocol.js';
import { until } from '../harness/process.mjs';
import { checkAppearance, createWebTest } from './fixture.js';
import { createSecuredWeb } from './secured-web.js';

const HOSTILE = '<img src=x onerror=alert(1)>';

const test = createWebTest();
const secured = createSecuredWeb({ services: true, agents: 2, agentArgs: ['--hostname', HOSTILE] });
const WAIT = { deadlineMs: 90_000 };

const folder = mkdtempSync(join(tmpdir(), 'mesoctl-drain-'));
/** A new instance becomes ready only while this file exists. */
const gate = join(folder, 'gate');
/** Instances append `ready` and `stopped` to this file. */
const journal = join(folder, 'journal');
let operator: OperatorClient;

beforeAll(async () => {
  chmodSync(folder, 0o777);
  writeFileSync(gate, '');
  operator = secured.cluster.operator(secured.accessOf('ada'));
  const cmd = `trap 'echo stopped >> ${journal}; exit' TERM; until [ -e ${gate} ]; do sleep 0.1; done; echo ready >> ${journal}; touch ready; while :; do sleep 0.2; done`;
  const check = {
    protocol: 'COMMAND',
    command: { value: 'test -e ready' },
    intervalSeconds: 1,
    gracePeriodSeconds: 600,
  };
  const app = { id: '/web', cmd, cpus: 0.1, mem: 32, healthChecks: [check] };
  await until('the app is accepted', async () => (await secured.askScheduler('ada', '/v2/apps', app)).status === 201);
  await settledAgent();
}, 120_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function readApp(): Promise<{ tasks: { slaveId: string }[]; tasksHealthy: number; deployments: unknown[] }> {
  return JSON.parse((await secured.askScheduler('ada', '/v2/apps/web')).text).app;
}

/** Waits until the app has one healthy instance, and returns the ID of its agent. */
function settledAgent(): Promise<string> {
  const find = async () => {
    const { deployments, tasks, tasksHealthy } = await readApp();
    return tasks.length === 1 && tasksHealthy === 1 && deployments.length === 0 ? tasks[0]?.slaveId : undefined;
  };
  return until('the app has one healthy instance', () => find().catch(() => undefined), WAIT);
}

async function stateOf(reference: string): Promise<string | undefined> {
  return (await operator.find({ kind: 'AGENTS', reference })).matches?.[0]?.agent?.state;
}

function untilState(agentId: string, state: string): Promise<unknown> {
  return until(`the agent is ${state}`, async () => (await stateOf(agentId).catch(() => '')) === state, WAIT);
}

function change(agentId: string, kind: AgentChangeKind, flags = {}) {
  return { ask: 'changeAgent', agentId, kind, acceptsUnmovedApps: false, ...flags } as const;
}

async function confirm(page: Page, verb: string): Promise<void> {
  await page.getByRole('button', { name: `${verb}…` }).click();
  await page
    .getByRole('dialog')
    .getByRole('button', { name: new RegExp(`^${verb} `) })
    .click();
}

async function expectRefusals(agentId: string): Promise<void> {
  const requests = [
    ...(['drain', 'deactivate', 'reactivate', 'gone'] as const).map((kind) => change(agentId, kind)),
    change(agentId, 'drain', { now: true }),
    change(agentId, 'drain', { acceptsUnmovedApps: true }),
    { ask: 'previewAgentChange', agentId, kind: 'drain' } as const,
  ];
  for (const account of ['vic', 'sam'] as const)
    for (const request of requests)
      expect((await secured.request(account, request)).error?.code, JSON.stringify(request)).toBe('NOT_ALLOWED');
}

test('refuses a viewer and the operator of a team, and changes nothing', async () => {
  const agentId = await settledAgent();
  await expectRefusals(agentId);
  expect(await stateOf(agentId)).toBe('ACTIVE');
  expect(readFileSync(journal, 'utf8')).toBe('ready\n');
});

test('shows the plan and the command for the chosen options, and hostile names and input as text', async ({ web }) => {
  const agentId = await settledAgent();
  const { page, errors } = await secured.open(web.browser, 'ada', `/agents/${agentId}?dialog=drain`);
  const dialog = page.getByRole('dialog');
  await dialog.getByText('The drain waits up to 10m for 1 instance to move.').waitFor();
  await dialog.getByText(`mesoctl agent drain ${agentId}`, { exact: true }).waitFor();
  await checkAppearance(page, 'drain-dialog');

  await dialog.getByRole('heading', { name: `Drain ${HOSTILE}` }).waitFor();
  await dialog.getByRole('button', { name: `Drain ${HOSTILE}` }).waitFor();
  await dialog.getByLabel('grace period').fill(HOSTILE);
  await dialog.getByText(`"${HOSTILE}" is not a duration`).waitFor();
  await dialog.getByText(`--max-grace '${HOSTILE}'`).waitFor();
  await dialog.getByLabel('grace period').fill('');
  await dialog.getByLabel('Deadline').fill(HOSTILE);
  await dialog.getByText(`Invalid deadline: "${HOSTILE}" is not a duration`).waitFor();
  await dialog.getByText(`--deadline '${HOSTILE}'`).waitFor();
  expect(await page.locator('img[src=x]').count()).toBe(0);
  await dialog.getByLabel('Deadline').fill('2days');
  await dialog.getByText('The deadline must not exceed').waitFor();

  await dialog.getByLabel('Kill the tasks now').check();
  await dialog.getByText('1 task will be killed.').waitFor();
  await dialog.getByText('will be down').waitFor();
  await checkAppearance(page, 'drain-outage');
  await dialog.getByText(`mesoctl agent drain ${agentId} --now`, { exact: true }).waitFor();
  await dialog.getByRole('button', { name: 'Cancel' }).click();
  await page.getByRole('button', { name: 'Mark gone…' }).click();
  await dialog.getByText('can never re-register').waitFor();
  await dialog.getByText(`mesoctl agent gone ${agentId}`).waitFor();
  await checkAppearance(page, 'gone-dialog');
  expect(await stateOf(agentId)).toBe('ACTIVE');
  expect(errors).toEqual([]);
});

test('stops the old instance only after the new one is ready, although the tab has closed', async ({ web }) => {
  const agentId = await settledAgent();
  rmSync(gate);
  const { page, errors, close } = await secured.open(web.browser, 'ada', `/agents/${agentId}`);
  await confirm(page, 'Drain');
  await page.getByRole('heading', { level: 1, name: 'is being drained' }).waitFor();
  await page.getByText('Waiting for 1 instance to move.').waitFor();
  await page.getByText('web has no ready replacement').waitFor();
  await page.getByRole('region', { name: 'Drain' }).getByText('Stay signed in until it has finished.').waitFor();
  await checkAppearance(page, 'drain-progress');
  expect(errors).toEqual([]);
  await close();

  // Other users can neither cancel the drain nor learn the names of the apps that it moves.
  await expectRefusals(agentId);
  const seen = await secured.value('vic', { ask: 'drainProgress', agentId });
  expect(seen).toMatchObject({ drain: { state: 'waiting' }, obstacles: [] });
  expect(JSON.stringify(await secured.value('sam', { ask: 'drainProgress', agentId }))).not.toContain('web');

  await until('the replacement runs', async () => (await readApp()).tasks.length === 2, WAIT);
  expect(readFileSync(journal, 'utf8')).toBe('ready\n');
  writeFileSync(gate, '');
  await untilState(agentId, 'DRAINED');
  expect(readFileSync(journal, 'utf8')).toBe('ready\nready\nstopped\n');
  await secured.value('ada', change(agentId, 'reactivate'));
}, 240_000);

test('cancels a drain when the agent is reactivated', async ({ web }) => {
  const agentId = await settledAgent();
  rmSync(gate);
  const { page } = await secured.open(web.browser, 'ada', `/agents/${agentId}`);
  await confirm(page, 'Drain');
  await page.getByText('Waiting for 1 instance to move.').waitFor();
  await confirm(page, 'Reactivate');
  await untilState(agentId, 'ACTIVE');
  await page.getByRole('region', { name: 'Drain' }).waitFor({ state: 'detached' });
  expect((await secured.value('ada', { ask: 'drainProgress', agentId })).drain).toBeNull();
  writeFileSync(gate, '');
}, 240_000);

test('shows a deactivated agent that can be drained again after the master was killed', async ({ web }) => {
  const agentId = await settledAgent();
  rmSync(gate);
  await secured.value('ada', change(agentId, 'drain'));
  await until('the replacement runs', async () => (await readApp()).tasks.length === 2, WAIT);
  await secured.cluster.master.kill();
  await secured.cluster.master.restart();
  await untilState(agentId, 'DEACTIVATED');
  const { page } = await secured.open(web.browser, 'ada', `/agents/${agentId}`);
  await page.getByRole('heading', { level: 1, name: 'is deactivated' }).waitFor();
  await page.getByText('this master is not running a drain').waitFor({ timeout: WAIT.deadlineMs });
  await checkAppearance(page, 'drain-interrupted');

  await confirm(page, 'Drain');
  await page.getByRole('heading', { level: 1, name: 'is being drained' }).waitFor();
  writeFileSync(gate, '');
  await page.getByRole('heading', { level: 1, name: 'is drained' }).waitFor({ timeout: WAIT.deadlineMs });
  await secured.value('ada', change(agentId, 'reactivate'));
}, 300_000);

test("obtains the user's credentials for a drain whose tab closes before the response", async () => {
  const agentId = await settledAgent();
  const socket = new WebSocket(`wss://${secured.cluster.master.address}${WEBSOCKET_PATH}`, {
    ca: [...secured.cluster.authorities],
    headers: { authorization: secured.accessOf('ada').authorization?.() ?? '' },
  });
  await once(socket, 'open');
  socket.send(JSON.stringify({ type: 'ask', id: 1, question: change(agentId, 'drain', { now: true }) }));
  socket.close();
  await untilState(agentId, 'DRAINED');
});
