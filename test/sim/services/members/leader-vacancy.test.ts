/** What `why app` and the problem list say while the leader name leads to no member. */
import { expect, test } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import type { JobsView } from '../../../../src/services/core/protocol/job-protocol.js';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { buildAppReport, buildInstanceReports } from '../../../../src/services/http/extension/apps.js';
import { toAppResource } from '../../../../src/services/plan/to-resource.js';
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import { databaseSpec, LeaderCluster } from './leader-cluster.js';

function reportOf({ core: { view }, unixMs }: LeaderCluster) {
  const app = assertPresent(view.apps.get('/db'), 'the app');
  return { ...buildAppReport(view, app, unixMs), instances: buildInstanceReports(view, app, unixMs) };
}

function symptomOf({ core, unixMs }: LeaderCluster) {
  const [symptom] = generateSymptoms(core.view, {} as JobsView, unixMs);
  return symptom;
}

test('an app with a leader has no problem, and its tasks name the members and the leader', () => {
  const cluster = new LeaderCluster().electFirst();
  cluster.advance(60_000);
  expect([symptomOf(cluster), reportOf(cluster).problem]).toEqual([undefined, undefined]);
  const { tasks } = toAppResource(reportOf(cluster));
  expect(tasks.map(({ member }) => member).sort()).toEqual(['db-0', 'db-1', 'db-2']);
  expect(tasks.filter(({ leader }) => leader).map(({ host }) => host)).toEqual(['a0']);
});

test.each([
  [['fails', 'fails', 'fails'], /db-leader refuses connections, because no member passes/],
  [['passes', 'passes', 'fails'], /db-leader refuses connections, because db-\d and db-\d pass/],
] as const)('the responses %j are explained at once, and are critical after 15 s', (responses, cause) => {
  const cluster = new LeaderCluster().electFirst();
  cluster.respond(...responses);
  const since = cluster.unixMs / 1000;
  expect(explainAppState(reportOf(cluster))).toMatchObject({
    summary: expect.stringMatching(cause),
    first_step: expect.stringContaining('/primary'),
  });
  cluster.advance(14_999);
  expect(symptomOf(cluster)).toBeUndefined();
  cluster.advance(1);
  expect(symptomOf(cluster)).toMatchObject({ severity: 'CRITICAL', since, reason: expect.stringMatching(cause) });
  expect(reportOf(cluster).state).toBe('degraded');
  expect(explainAppState(reportOf(cluster)).summary.match(/refuses/g)).toHaveLength(1);
  expect([symptomOf(cluster.electFirst()), reportOf(cluster).state]).toEqual([undefined, 'running']);
});

test('a handover during an update may take a minute', () => {
  const cluster = new LeaderCluster().electFirst();
  cluster.deploy(databaseSpec({ cmd: 'new' }));
  cluster.respond('fails');
  cluster.advance(59_000);
  expect(symptomOf(cluster)).toBeUndefined();
  cluster.advance(1_000);
  expect(symptomOf(cluster)?.title).toContain('has no leader');
});
