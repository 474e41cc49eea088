import { expect, test } from 'vitest';
import { explainAppState } from '../../../src/views/explain/explain-app.js';
import { reportOf, VERSION } from './fixtures.js';

test('why app shows the progress of the download that a starting instance waits for', () => {
  const message = 'Downloading image large:1, 900M of 1G (90%)';
  const place = { agentId: 'S1', host: 'node-1', values: {}, ports: [], launchedAt: 0 };
  const names = { id: 'web.instance-1', appId: '/web', taskId: 'web.instance-1._app.1', incarnation: 1 };
  const instance = { ...names, version: VERSION, phaseSince: 0, place, health: [], isReady: false };
  const task = { state: 'TASK_STARTING', addresses: [], message } as const;
  const report = reportOf({}, { ready: 0, instances: [{ ...instance, phase: 'starting', task }] });
  expect(explainAppState(report).summary).toContain(`on node-1: ${message}.`);
});
