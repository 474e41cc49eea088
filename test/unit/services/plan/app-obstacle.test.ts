import { describe, expect, it } from 'vitest';
import { findObstacle } from '../../../../src/services/diagnosis/app-obstacle.js';
import { findCreationObstacle } from '../../../../src/services/diagnosis/shared-volume-obstacle.js';
import { httpCheck } from '../../../sim/services/specs.js';
import {
  factsOf,
  failure,
  ID,
  instances,
  NOW,
  on,
  policy,
  reservation,
  rollout,
  spec,
  streak,
  wait,
} from './app-facts.js';

type Case = [condition: string, expected: RegExp, ...parts: object[]];
const NONE = /^$/;
const QUEUED = instances({ phase: 'waiting' });
const ROLLING = rollout('rolling');

/** Matches the code, cause, advice and commands as one line. */
function expectObstacle(...[, expected, ...parts]: Case): void {
  const { advice, cause, code } = findObstacle(factsOf(parts), NOW) ?? {};
  expect([code, cause, advice?.text, ...(advice?.commands ?? [])].join(' ').trim()).toMatch(expected);
}

describe('the obstacle of a waiting app', () => {
  const rejected = (reason: string) => wait({ offers: { rejects: [{ reason, declined: 1, processed: 1 }] } });
  const unmet = rejected('UnfulfilledConstraint');
  const pinned = (reason: string) =>
    wait({
      offers: {
        rejects: [
          { reason: 'UnfulfilledConstraint', declined: 2, processed: 3 },
          { reason, declined: 1, processed: 1 },
        ],
      },
    });
  const quota = wait({ quotaLimit: '1 cpu' });
  const autoscaled = spec({ autoscale: { min: 1, max: 2, cpu: 0.5 } });
  const old = instances({ configId: 'v1', isReady: true }, { phase: 'waiting' });

  it.each<Case>([
    ['before 3 s', /^starting no agent/, QUEUED, wait({ since: NOW - 2_999 })],
    ['after 3 s', /^unplaced no agent.* Compare/, QUEUED, wait({ since: NOW - 3_000 })],
    ['just after a backoff', /^starting/, instances({ phase: 'waiting', notBefore: NOW - 1 }), wait()],
    ['during a backoff', /^starting exit 1/, wait({ delayLeftMs: 1 }), failure({ at: 0 })],
    ['just after a failure', /^starting exit 1/, wait({ since: NOW }), failure()],
    ['without free ports', /use dynamic ports/, rejected('InsufficientPorts')],
    ['without a suitable agent', /Add a suitable agent. mesoctl agent list$/, unmet],
    ['with constraints', /loosen them/, unmet, spec({ constraints: [['rack', 'UNIQUE']] })],
    [
      'pinned to a full agent',
      /1 of 3 offers had too few cpus, and 2 did not match .* Compare/,
      pinned('InsufficientCpus'),
    ],
    [
      'pinned to an agent without its port',
      /too few ports.* use dynamic ports\. Otherwise/,
      pinned('InsufficientPorts'),
    ],
    ['with a scope', /runs as root.* upgrade check$/, unmet, spec({ scope: 'shop' })],
    ['with files', /upgrade check$/, unmet, spec({ files: { a: { content: '' } } })],
    ['at a quota', /^over-quota .*: 1 cpu Request less/, quota, ROLLING, old],
    ['whose autoscaling uses the quota of an update', /autoscale "max"/, quota, ROLLING, old, autoscaled],
    ['that autoscales without old instances', /Request less/, quota, ROLLING, autoscaled],
    ['that autoscales without an update', /Request less/, quota, old, autoscaled],
    ['whose update cannot proceed', /^unplaced no port.* app abort web$/, ROLLING, { updateBlocker: 'no port' }],
    ['whose update is paused', NONE, rollout('paused'), { updateBlocker: 'no port' }],
    ['after a restore', /^volume-unavailable .* project deploy$/, { isHeldByRestore: true }, wait()],
    ['that still runs after a restore', NONE, { isHeldByRestore: true }],
  ])('%s matches %s', expectObstacle);
});

describe('the obstacle of an instance', () => {
  const lost = instances({ phase: 'unreachable' });
  const resident = spec({ sharedVolumes: [] });
  const sick = (more = {}) =>
    instances({ hasBeenReady: true, isHealthy: false, health: [{ lastFailureCause: 'status 500' }], ...more });
  const held = (instanceId = ID) => ({ heldInstance: { instanceId, host: 'a1', obstacle: 'draining' } });
  const killing = { task: { state: 'TASK_KILLING' } };
  const pulling = { state: 'TASK_STARTING', message: 'pulling' };
  const slow = policy({ minHealthySeconds: 5 });
  const checked = spec({ ...slow.spec, healthChecks: [httpCheck()] });

  it.each<Case>([
    ['that is unreachable', /^agent-unreachable a1 .* are replaced after.* agent show a1$/, lost],
    ['that is unreachable with its volumes', /volumes are there/, lost, resident],
    ['that is never replaced', /unreachableStrategy" is disabled/, lost, spec({ unreachableStrategy: 'disabled' })],
    ['on a disconnected agent', /^agent-unreachable its agent a1/, instances({ isAgentAway: true })],
    ['of an app on all agents', /runs one on each agent/, instances({ isAgentAway: true }), spec({ allAgents: true })],
    ['that is ready on a disconnected agent', NONE, instances({ isAgentAway: true, isReady: true })],
    ['that was replaced', NONE, instances({ isAgentAway: true, phase: 'replaced' })],
    ['that could not restart', /^unplaced .*old definition.* agent reactivate a1$/, held()],
    ['that could not restart on its volumes', /^volume-unavailable/, held(), resident],
    ['that launches slowly', /^starting .*pulling/, instances({ phase: 'starting', task: pulling })],
    [
      'that launches slowly in a crash loop',
      /^(?!.*pulling).*Check its logs/,
      instances({ phase: 'starting', task: pulling, failures: { code: 'crash-loop', count: 3, message: 'exit 1' } }),
    ],
    ['that fails a check', /^unhealthy a health check fails: status 500 Verify/, sick()],
    [
      'that fails a command',
      /500 Check its logs/,
      sick(),
      spec({ healthChecks: [httpCheck({ protocol: 'COMMAND' })] }),
    ],
    [
      'whose agent reports a failed check',
      /fails: exit 1 \(1 of 3\)/,
      sick({ health: [{ lastFailureCause: 'Health check failed (1 of 3): exit 1' }] }),
    ],
    [
      'whose port has stopped accepting connections on a connected agent',
      /timeout Its port accepts no connections, so the app may hang.* app logs \S+$/,
      sick({ health: [{ lastFailureCause: 'timeout', isSilent: true }] }),
    ],
    ['that has never passed', /^starting a health/, sick({ hasBeenReady: false })],
    ['that fails while unproven', /^starting a health/, sick(), { isUnproven: true }],
    ['that fails during an update', /^starting a health/, sick(), ROLLING],
    ['that fails during a rollback', /^starting a health/, sick(), rollout('returning')],
    ['that fails but is still ready', NONE, sick({ isReady: true })],
    ['that failed before its restart', NONE, sick({ phase: 'starting' })],
    ['that fails and could not restart', /^unhealthy .* not killed.* reactivate a1$/, sick(), held()],
    ['that fails while another could not restart', /500 Verify/, sick(), held('other')],
    ['that is being killed', /^starting its task on a1 is being killed/, sick(killing)],
    ['that is ready while it is killed', NONE, instances({ ...killing, isReady: true })],
    ['that reports progress', /^starting on a1: pulling Wait/, instances({ phase: 'starting', task: pulling })],
    ['whose container reports progress', /pulling/, instances({ phase: 'placed', containers: [pulling] })],
    ['without a result', /not passed its checks yet Verify/, instances({}), checked],
    ['that must stay healthy', /stayed healthy for 5s$/, instances({ isHealthy: true }), checked],
    ['that must stay up', /stayed up for 5s$/, instances({}), slow],
    ['that need not stay up', /not passed/, instances({})],
    ['that awaits its readiness check', /not passed/, instances({ readiness: { isReady: false } }), slow],
    ['that failed within a minute', /^starting exit 1 .* --previous$/, failure({ at: NOW - 59_999 })],
    ['that failed a minute ago', NONE, failure({ at: NOW - 60_000 })],
    ['that failed without a message', /TASK_FAILED/, failure({ message: '' })],
    ['that failed to launch', /there is no log\.$/, failure({ cause: 'launch' })],
    ['whose earlier version failed', NONE, failure({ version: 'v1' })],
    ['of the new version that has failed', /^starting exit 2/, instances(streak(1)), ROLLING],
    ['of the old version that has failed', /not passed/, instances({ ...streak(1), configId: 'v1' }), ROLLING],
  ])('%s matches %s', expectObstacle);
});

describe('the obstacle of a persistent volume', () => {
  const volume = (more = {}) => ({ ...QUEUED, reservations: [reservation(more)] });
  const away = volume({ obstacle: 'away' });
  const copied = { restoreHold: { otherCopies: [{ instanceId: 'web.instance-abcdef01', host: 'a2' }] } };
  const broken = volume({ state: 'failed', reason: 'no space' });
  const spread = ['a1', 'a2'].map((host) => reservation(on(host, { volumes: [{}] })));
  const resized = volume({ resize: {} });
  const needed = { cpus: 1, mem: 0, disk: 0, gpus: 0, ports: [] };

  it.each<Case>([
    [
      'on a disconnected agent',
      /^volume-unavailable .* agent show a1 .* scale web 0 .* FILE --agent AGENT .* scale web 1$/,
      away,
    ],
    ['on a removed agent', /empty volumes. mesoctl app scale web 0/, volume({ obstacle: 'absent' })],
    ['in maintenance', /is over. mesoctl agent show a1$/, volume({ obstacle: 'maintenance', full: 'disk' })],
    ['on a drained agent', /agent. mesoctl agent reactivate a1$/, volume({ obstacle: 'draining' })],
    ['on a full agent', /or move the data .* volume list --agent a1$/, volume({ obstacle: 'draining', full: 'disk' })],
    ['of a completed instance', NONE, away, instances({ phase: 'waiting', finished: {} })],
    ['of a ready instance', NONE, away, instances({ isAgentAway: true, isReady: true })],
    ['of a disconnected instance', /^volume-unavailable/, away, instances({ isAgentAway: true })],
    ['of a running instance', /^starting/, volume({ obstacle: 'draining' }), instances({})],
    ['that is outdated', /outdated copy.* FILE --replace$/, volume({ isOutdated: true })],
    ['that is being imported', /has not finished Wait for the import/, volume({ isImporting: true })],
    ['that is missing', /import a backup.* FILE --agent AGENT$/, volume({ isMissing: true })],
    ['that may have another copy', /RECOVERED/, volume({ restoreHold: { otherCopies: [] } })],
    ['with another copy', /export web\/abcdef01 .* import web\/12345678 FILE --replace$/, volume(copied)],
    ['that is missing but has a copy', /abcdef01\S*.tar --agent a2$/, volume({ ...copied, isMissing: true })],
    [
      'that is disconnected but has a copy',
      /scale web 0 .*abcdef01\S*.tar --agent a2 .*scale web \d+$/,
      volume({ ...copied, obstacle: 'away' }),
    ],
    ['that is not offered', /^volume-unavailable .* not offered .* has the reservation/, volume(), wait(), failure()],
    ['apart from those of other instances', NONE, QUEUED, { reservations: spread }],
    ['of another instance', /^unplaced/, volume({ instanceId: 'other' }), wait()],
    ['that could not be created', /^volume-unavailable .* created on a1: no space Fix/, broken, wait(), failure()],
    ['that failed before another task', /^unplaced/, broken, wait(), failure({ taskId: 'other' })],
    ['that was then created elsewhere', /^starting/, broken, failure()],
    ['whose resize is not awaited', NONE, resized],
    ['that is resized during a backoff', NONE, resized, wait({ delayLeftMs: 1 })],
    ['that is resized for an update', /^volume-unavailable .*Wait\. .* app abort web$/, resized, ROLLING],
    ['that is resized after an update', /Wait. mesoctl agent show a1$/, resized, wait(), rollout('done')],
    ['that is resized for scaling', /agent show a1$/, resized, rollout('rolling', { from: 'v2' })],
    ['that is resized for a new app', /agent show a1$/, resized, rollout('rolling', { from: undefined })],
    ['whose resize failed', /resize is retried/, volume({ resize: { failure: 'x' } }), ROLLING],
    ['that lacks resources', /Free these/, volume({ resize: { failure: 'x', needed, missing: needed } }), ROLLING],
    ['on a mount disk', /a larger disk/, volume({ resize: { obstacle: { kind: 'mount-disk' } } }), ROLLING],
  ])('%s matches %s', expectObstacle);
});

describe('the obstacle of a shared volume', () => {
  const shared = (...copies: object[]) => ({
    ...QUEUED,
    sharedVolumes: copies.map((one, i) => ({
      volume: `shop:v${i}`,
      current: reservation({ appId: `/shop:v${i}`, createdAt: 1, size: 10, ...one }),
    })),
  });
  const own = (more = {}) => ({ reservations: [reservation({ ...on('a2', { volumes: [{}] }), ...more })] });
  const lost = { state: 'lost' };
  const importsFirst = /stop shop mesoctl volume import shop:v0 FILE --agent AGENT mesoctl project start shop$/;

  it.each<Case>([
    ['on the agent of the others', NONE, shared({}, {})],
    ['that has moved', /import shop:v1 --agent a2$/, shared({ ...on('a2'), createdAt: 2 }, {})],
    ['after another has moved', /import shop:v0 --agent a2$/, shared({}, { ...on('a2'), createdAt: 2 })],
    ["apart from the instance's volume", /^volume-unavailable shop:v0 is on a1, but web is on a2/, shared({}), own()],
    ["apart from another instance's volume", NONE, shared({}), own({ instanceId: 'other' })],
    ['apart from a reservation without volumes', NONE, shared({}), own(on('a2'))],
    ['that is being created', /^volume-unavailable .* being created on a1$/, shared({ state: 'creating' })],
    ['on a drained agent', /^volume-unavailable .*v0 is on a1.* reactivate a1$/, shared({ obstacle: 'draining' })],
    ['of a running instance', NONE, shared({ obstacle: 'draining' }), instances({ isReady: true })],
    ['on a disconnected agent', importsFirst, shared({ obstacle: 'away' })],
    ['that is lost with another', /^volume-unavailable .* import shop:v0 .* import shop:v1/, shared(lost, lost)],
    ['that is lost alone', importsFirst, shared(lost, on('a2'))],
    ['that is missing alone', importsFirst, shared({ isMissing: true }, {})],
    ['that may have another copy', /RECOVERED/, shared({ restoreHold: { otherCopies: [] } })],
  ])('%s matches %s', expectObstacle);

  const otherCopy = { name: 'old', host: 'a2' };
  it.each([
    [{ current: { size: 10 }, otherCopy }, NONE],
    [{ current: { size: 9, place: {} } }, /enlarged to 10M, but no agent/],
    [{ current: { size: 9, obstacle: 'away' } }, NONE],
    [{ shortage: 'a1 is too small' }, /being created, but a1 is too small/],
    [{ otherCopy }, /orphaned copy old on a2/],
  ])('of 10M with %j matches %s', (status, expected) => {
    expect(findCreationObstacle({ volume: 'shop:v0', ...status } as never, 10)?.cause ?? '').toMatch(expected);
  });
});
