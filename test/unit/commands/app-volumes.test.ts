import { expect, it } from 'vitest';
import { describeApp, nextOf } from '../../../src/cli/workloads/app/show-app.js';
import { formatAppSpecDiff } from '../../../src/services/api/messages/describe-change.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { withAppVerdict } from '../../../src/services/compat/add-verdicts.js';
import { adviseOnReservation } from '../../../src/services/diagnosis/app-advice.js';
import { describeObject } from '../../../src/services/plan/describe-plan.js';
import { compareApp } from '../../../src/services/plan/plan-app.js';
import type { ReservationStatus } from '../../../src/services/records/reservations.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { explainAppState } from '../../../src/views/explain/explain-app.js';
import { appRow } from '../../../src/views/fields/services/app-rows.js';
import { unmountedVolumeWarnings, volumeSection } from '../../../src/views/fields/services/app-volumes.js';
import { appChangePrompt } from '../../../src/views/fields/services/change-prompts.js';
import { residentSpec } from '../../sim/services/resident-simulation.js';
import { specOfAppRun, specOfAppSet } from '../apps/flag-specs.js';

const ID = 'db.instance-7f3a0000-1';
const VERSION = '2026-01-02T10:00:00.000Z';
const wait = { count: 1, since: 0, delayLeftMs: 0, offers: { processed: 0, unused: 0, rejects: [] } };

function reportOf(reservation: Partial<ReservationStatus>, more: Partial<AppReport> = {}): AppReport {
  const place = { agentId: 'S1', host: 'node-1', values: {}, ports: [], launchedAt: 0 };
  const instance = {
    id: ID,
    appId: '/db',
    incarnation: 2,
    version: VERSION,
    phaseSince: 0,
    health: [],
    isReady: false,
  };
  const report: Omit<AppReport, 'verdict'> = {
    ...{ id: '/db', state: 'waiting', spec: residentSpec('/db'), version: VERSION, versions: [{ version: VERSION }] },
    ...{ wanted: 1, ready: 0, addresses: [], deployments: [], wait },
    instances: [{ ...instance, phase: 'waiting', taskId: `${ID}._app.2` }],
    reservations: [
      {
        instanceId: ID,
        appId: '/db',
        role: 'db',
        state: 'created',
        createdAt: 0,
        incarnation: 1,
        place,
        ...reservation,
      },
    ],
    ...more,
  };
  return withAppVerdict(report, 60_000);
}

it('reports on which agent an instance waits for its volumes, and why', () => {
  const report = reportOf({ obstacle: 'draining' });
  expect(explainAppState(report)).toMatchObject({
    summary: 'db has 0 of 1 instance ready: its volumes are on node-1, which is drained or deactivated.',
    commands: ['mesoctl agent reactivate node-1'],
  });
  const shown = describeApp(report, 60);
  expect(shown).toContain('its volumes are on node-1');
  expect(shown).toMatch(/7f3a0000 +created +node-1 +the agent is drained or deactivated/);
});

it('does not blame the agent for a back-off', () => {
  expect(explainAppState(reportOf({})).summary).toContain('node-1, which has not offered them yet');
  expect(explainAppState(reportOf({}, { wait: { ...wait, delayLeftMs: 5000 } })).summary).not.toContain('node-1');
});

it('reports why volumes could not be created', () => {
  const failure = { appId: '/db', taskId: `${ID}._app.1`, host: 'node-1', message: '', version: VERSION, at: 0 };
  const more = { instances: [], lastFailure: { ...failure, state: 'TASK_ERROR' } } as const;
  expect(explainAppState(reportOf({ state: 'failed', reason: 'no space left' }, more))?.summary).toBe(
    'db has 0 of 1 instance ready: its volumes could not be created on node-1: no space left.',
  );
});

it('warns of data loss before an app with volumes is deleted in top or the web UI', () => {
  expect(appChangePrompt(appRow(reportOf({})), { action: 'delete' }).description).toContain(
    'All data in its persistent volumes',
  );
});

it('explains that an instance waits for an unfinished import', () => {
  expect(explainAppState(reportOf({ isImporting: true }))?.summary).toContain('an import into its volumes on node-1');
});

it('grows and adds volumes with the flags of app set', () => {
  const diffOf = (volumes: Record<string, number>, flags: object) => {
    const spec = residentSpec('/db', {}, { volumes });
    return formatAppSpecDiff(spec, specOfAppSet(spec, flags));
  };
  expect(diffOf({ data: 100 }, { volumeSize: '2G' })).toBe('volume data 100 -> 2048');
  expect(diffOf({ data: 100, log: 10 }, { volumeSize: '20', volumes: ['log:log'] })).toBe('volume log 10 -> 20');
  expect(diffOf({ data: 100 }, { volumes: ['log:log'] })).toMatch(/^volumes, volume log .*1024$/);
  expect(() => diffOf({ data: 100, log: 10 }, { volumeSize: '2G' })).toThrow('the app has the volumes data, log');
});

it('suggests commands that end the wait at the outdated copy of a move', () => {
  expect(explainAppState(reportOf({ isOutdated: true }))).toMatchObject({
    first_step: expect.stringContaining('export it to a file'),
    commands: ['mesoctl volume export db/7f3a0000 FILE', 'mesoctl volume import db/7f3a0000 FILE --replace'],
  });
});

const warningsOf = (spec: AppSpec, after: AppSpec) =>
  describeObject(compareApp({} as never, after, reportOf({}, { spec }))).warnings.join();

it.each([
  ['other:/data', true],
  ['other:/data/', true],
  ['/srv/db:/data', true],
  ['pgdata:/data:ro', false],
  ['wal:/data/wal', false],
])('warns if --volume %s takes the place of a volume (%s)', (volume, warns) => {
  const spec = specOfAppRun('db', { words: [], env: [], image: 'postgres', role: 'db', volumes: ['pgdata:/data'] });
  const text = warningsOf(spec, specOfAppSet(spec, { volumes: [volume] }));
  expect(/^\/data starts on other data.* stays in the volume db:pgdata/.test(text)).toBe(warns);
});

it('warns if a shared volume is renamed', () => {
  const mounting = (volume: string) =>
    ({ ...residentSpec('/shop/db'), sharedVolumes: [{ volume, containerPath: '/files', mode: 'RW' }] }) as const;
  const text = warningsOf(mounting('shop:old'), mounting('shop:new'));
  expect(text).toMatch(/^\/files starts on .* shop:new.* stays in the volume shop:old/);
});

it('warns of the volumes that a rollback has unmounted', () => {
  const one = residentSpec('/db', {}, { volumes: { data: 100 } });
  const two = residentSpec('/db', {}, { volumes: { data: 200, log: 10 } });
  expect(unmountedVolumeWarnings(two, one)).toEqual([expect.stringMatching(/volume log .*volume list db$/)]);
  expect(unmountedVolumeWarnings(one, two)).toEqual([]);
});

it('names a full disk as the cause, and suggests no command that the master refuses', () => {
  const full = 'the disk containing /var/lib/mesoctl is full';
  expect(explainAppState(reportOf({ obstacle: 'draining', full }))).toMatchObject({
    summary: expect.stringContaining(`on node-1, which is full (${full})`),
    commands: ['mesoctl agent show node-1', 'mesoctl volume list --agent node-1'],
  });
});

it.each(['absent', 'away'] as const)('offers a backup, and only mentions a wipe, if the agent is %s', (obstacle) => {
  const explanation = explainAppState(reportOf({ obstacle }));
  expect(explanation?.commands?.slice(-3)).toEqual([
    'mesoctl app scale db 0',
    'mesoctl volume import db/7f3a0000 FILE --agent AGENT',
    'mesoctl app scale db 1',
  ]);
  expect(explanation?.first_step).toMatch(/volume restore.*last resort, app wipe/);
});

it.each([{ obstacle: 'absent' }, { isMissing: true }] as const)(
  'keeps the steps that replace a volume out of app show, which does not print their conditions: %j',
  (reservation) => {
    const report = reportOf(reservation);
    expect(report.verdict.try).toContain('mesoctl volume import db/7f3a0000 FILE --agent AGENT');
    expect(nextOf(report)).toBe('mesoctl why app db');
  },
);

it('promises no replacement for an instance with volumes whose machine has died', () => {
  const { instances = [], reservations = [] } = reportOf({});
  const running = instances.map((one) => ({ ...one, phase: 'running', place: reservations[0]?.place }) as const);
  const reportWith = (more: object) =>
    reportOf({ obstacle: 'away' }, { wait: undefined, instances: running.map((one) => ({ ...one, ...more })) });
  expect(explainAppState(reportWith({ phase: 'unreachable' })).first_step).toContain('not replaced automatically');
  expect(explainAppState(reportWith({ isAgentAway: true }))?.first_step).toContain('not replaced automatically');
});

it('explains why an update leaves a task running', () => {
  const heldInstance = { instanceId: ID, host: 'node-1', obstacle: 'draining' } as const;
  expect(explainAppState(reportOf({}, { heldInstance, wait: undefined }))).toMatchObject({
    summary: expect.stringContaining(
      'keeps running its old definition, because its task could not start again on node-1',
    ),
    commands: ['mesoctl agent reactivate node-1'],
  });
});

it.each([
  [undefined, '--replace'],
  [true, '--agent node-2'],
] as const)('suggests importing the newer copy after a snapshot restore (deleted: %s)', (isMissing, target) => {
  const restoreHold = { otherCopies: [{ instanceId: 'db.instance-c01d0000-2', host: 'node-2', writtenAt: 2000 }] };
  const volumes = [{ id: 'v', containerPath: 'data', size: 1, writtenAt: 1000 }];
  expect(explainAppState(reportOf({ isMissing, restoreHold, volumes }))).toMatchObject({
    summary: expect.stringMatching(/on node-1 .* c01d0000 on node-2/),
    commands: [
      ...(isMissing ? [] : ['mesoctl volume export db/7f3a0000 7f3a0000.tar']),
      'mesoctl volume export db/c01d0000 c01d0000.tar',
      `mesoctl volume import db/7f3a0000 c01d0000.tar ${target}`,
    ],
  });
});

it('suggests no export of an outdated copy that is lost', () => {
  const [lost = expect.unreachable()] = reportOf({ isOutdated: true, state: 'lost' }).reservations ?? [];
  expect(adviseOnReservation(lost).commands).toEqual(['mesoctl volume import db/7f3a0000 FILE --agent AGENT']);
});

it.each([true, undefined] as const)('shows whether an outdated copy has writes of its own: %s', (hasNewerWrites) => {
  const volumes = [{ id: 'v', containerPath: 'data', size: 1 }];
  const section = JSON.stringify(volumeSection(reportOf({ isOutdated: true, hasNewerWrites, volumes })));
  expect(section.includes('replacement lacks')).toBe(hasNewerWrites === true);
});
