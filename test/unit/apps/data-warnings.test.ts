/** What the commands and `why` say about data that an app's verdict does not cover. */
import { expect, test } from 'vitest';
import { explainAppState } from '../../../src/views/explain/explain-app.js';
import { collectTaskWarnings, formatTaskWarning } from '../../../src/views/fields/services/task-warnings.js';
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

test.each<[string, object, object, RegExp]>([
  ['two volumes on one agent', {}, {}, /^2 of 3 instances have their volumes on n2, .*"unique: hostname"/],
  ['a volume on each agent', { place: { agentId: 'n3', host: 'n3' } }, {}, /^$/],
  ['a spare beside a volume', { isSpare: true }, {}, /^$/],
  ['an outdated copy beside a volume', { isOutdated: true }, {}, /^$/],
  [
    'members that were placed before',
    {},
    { hasMembers: true, constraints: [['hostname', 'UNIQUE']] },
    /only new volumes/,
  ],
  ['members that may share an agent', {}, { hasMembers: true }, /^$/],
  ['a rule that allows two on an agent', {}, { constraints: [['hostname', 'MAX_PER', '2']] }, /^$/],
])('checks the spread of replicas with %s', (_, third, keys, expected) => {
  const on = (host: string) => ({ state: 'created', place: { agentId: host, host } });
  const container = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 1 } }] };
  const report = reportOf({});
  const reservations = [on('n1'), on('n2'), { ...on('n2'), ...third }];
  const warnings = collectTaskWarnings({
    ...report,
    spec: { ...report.spec, container, ...keys },
    reservations,
  } as never);
  expect(warnings.map(formatTaskWarning).join()).toMatch(expected);
});
