/** What the commands and `why` say about data that an app's verdict does not cover. */
import { expect, test } from 'vitest';
import { explainAppState } from '../../../src/views/explain/explain-app.js';
import { collectTaskWarnings } from '../../../src/views/fields/services/task-warnings.js';
import { reportOf } from './fixtures.js';

test.each([
  { wanted: 0, obstacle: 'away', codes: ['stop-unconfirmed'] },
  { wanted: 0, obstacle: 'draining', codes: [] },
  { wanted: 1, obstacle: 'away', codes: [] },
] as const)('with $wanted instances and an agent that is $obstacle, warns of $codes', ({ codes, obstacle, wanted }) => {
  const place = { agentId: 'S1', host: 'node-1', values: {}, ports: [], launchedAt: 0 };
  const ids = { instanceId: 'db.instance-1', appId: '/db', role: 'shop' };
  const reservations = [{ ...ids, state: 'created', createdAt: 0, incarnation: 1, obstacle, place } as const];
  expect(collectTaskWarnings({ ...reportOf({}), reservations, wanted }).map(({ code }) => code)).toEqual(codes);
});

test('explains how a service returns to its host path', () => {
  const details = { summary: 'has moved', cause: 'node-1 could not take it', since: 0 };
  const problem = { ...details, kind: 'app', id: '/db', code: 'data-left-behind', severity: 'bad' } as const;
  expect(JSON.stringify(explainAppState({ ...reportOf({}), problem }))).toMatch(/node-1.*pin the service/);
});
