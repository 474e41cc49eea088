import { describe, expect, it } from 'vitest';
import { judgeProject, judgeRelease, type ReleaseFacts } from '../../../../src/services/diagnosis/release-verdict.js';
import { STATE_OF_VERDICT_CODE, type VerdictCode } from '../../../../src/services/records/verdict.js';

const IDS = { web: '/shop/web', db: '/shop/db', job: 'shop.job' };
/** Each service has the fields of its step, and the code of its verdict if it exists. `web` needs the others. */
type Services = Partial<Record<keyof typeof IDS, { code?: VerdictCode; [field: string]: unknown }>>;

function factsOf(state: string, given: Services, more = {}): ReleaseFacts {
  const services = new Map();
  const steps: Record<string, object> = {};
  for (const [name, { code, ...step }] of Object.entries(given)) {
    const id = IDS[name as keyof Services];
    const subject = { kind: name === 'job' ? 'job' : 'app', name };
    steps[id] = { change: 'update', state: 'applied', ...step };
    if (code) services.set(id, { code, state: STATE_OF_VERDICT_CODE[code], subject, advice: 'Own.', try: ['own'] });
  }
  const release = { project: 'shop', number: 2, state, steps, plan: { before: {} }, ...more } as never;
  return { release, services, needsOf: (id) => (id === IDS.web ? [IDS.db, IDS.job] : []) };
}

const FAILURE = { code: 'deadline-exceeded', reason: 'Too late.', serviceId: IDS.web, taskId: 't1' };
const FIRST = { plan: {} };
const STOPPED = { plan: { isStopped: true } };

describe('the verdict of a project', () => {
  const due = { code: 'run-failed', migration: 'due' } as const;
  const missing = { web: { change: 'create' }, db: { code: 'ready' } } as const;

  it.each<[VerdictCode, string, Services, object?]>([
    ['ready', 'succeeded', { web: { code: 'stopped' }, db: { code: 'ready' } }],
    ['stopped', 'succeeded', { web: { code: 'stopped' }, job: { code: 'completed' } }],
    ['starting', 'succeeded', { web: { code: 'stabilizing' }, db: { code: 'starting' } }],
    ['unplaced', 'succeeded', { web: { code: 'starting' }, db: { code: 'unplaced' } }],
    ['crash-loop', 'succeeded', { web: { code: 'unplaced' }, db: { code: 'crash-loop' } }],
    ['ready', 'succeeded', { job: { code: 'running' } }],
    ['run-failed', 'succeeded', { job: { code: 'run-failed' } }],
    ['run-failed', 'failed', { job: due }],
    ['ready', 'failed', { job: { ...due, migration: 'succeeded' } }],
    ['ready', 'failed', { job: { ...due, state: 'waiting' } }],
    ['ready', 'failed', { job: { ...due, state: 'restored' } }],
    ['ready', 'rolled-back', { job: due }],
    ['stopped', 'succeeded', { job: due }, STOPPED],
    ['rolling-back', 'rolling-back', {}],
    ['deadline-exceeded', 'failed', missing, FIRST],
    ['ready', 'failed', missing],
    ['ready', 'rolled-back', missing, FIRST],
    ['unplaced', 'succeeded', { ...missing, db: { code: 'unplaced' } }, FIRST],
    ['ready', 'failed', { web: { change: 'create', code: 'ready' }, db: { change: 'remove' } }, FIRST],
    ['crash-loop', 'failed', { web: { code: 'crash-loop' } }],
    ['deadline-exceeded', 'failed', { web: { code: 'crash-loop', state: 'kept' } }],
    ['ready', 'failed', { web: { code: 'ready', state: 'kept' } }],
    ['run-failed', 'failed', { job: { ...due, state: 'kept' } }, { failure: { ...FAILURE, serviceId: IDS.job } }],
  ])('is %s if its release is %s with %j', (code, state, services, more = {}) => {
    const failure = state === 'succeeded' ? undefined : FAILURE;
    expect(judgeProject(factsOf(state, services, { failure, ...more })).code).toBe(code);
  });
});

describe('the verdict of a release', () => {
  const stuck = { code: 'unplaced', change: 'none' } as const;

  it.each<[VerdictCode, string, Services]>([
    ['unplaced', 'applying', { web: { code: 'unplaced' } }],
    ['awaiting-dependency', 'applying', { web: { code: 'crash-loop' } }],
    ['starting', 'applying', { web: { code: 'stabilizing' } }],
    ['stabilizing', 'stabilizing', { web: { code: 'ready' } }],
    ['starting', 'applying', { db: stuck }],
    ['unplaced', 'applying', { db: stuck, web: {} }],
    ['unplaced', 'applying', { db: stuck, web: { state: 'waiting', code: 'crash-loop' } }],
    ['starting', 'applying', { db: { ...stuck, state: 'waiting' }, web: {} }],
    ['starting', 'applying', { job: { code: 'running' }, web: {} }],
    ['running', 'applying', { job: { code: 'running', state: 'applying' } }],
  ])('is %s while it is %s with %j', (code, state, services) => {
    expect(judgeRelease(factsOf(state, services)).code).toBe(code);
  });

  const failed = { failure: FAILURE };
  const kept = { db: { keptBecause: 'web needs it' } };
  const obstacle = {
    code: 'unplaced',
    reason: 'No disk.',
    serviceId: IDS.job,
    advice: { text: 'Add.', commands: ['ls'] },
  };
  it.each<[string, RegExp, Services, object]>([
    ['succeeded', /^stopped project shop shop: release 2 succeeded\.$/, {}, STOPPED],
    ['preparing', /^starting project .* is preparing. Wait\.$/, {}, {}],
    ['preparing', /^unplaced job shop.job .* No disk. Add. ls$/, {}, { obstacle }],
    ['applying', /^unplaced app web .* Own. own$/, { web: { code: 'unplaced' } }, {}],
    ['applying', /project promote shop mesoctl project abort shop$/, { web: { code: 'awaiting-promotion' } }, {}],
    ['rolling-back', /Too late. No disk. Wait\.$/, {}, { ...failed, obstacle }],
    ['failed', /app shop\/web t1 .* failed. Too late. .* task logs t1 --stdout --stderr$/, {}, failed],
    ['failed', /db was not rolled back: web needs it.* only if .* rollback shop --accept-data-risk$/, kept, failed],
    ['failed', /rollback shop 1 --accept-data-risk$/, kept, { ...failed, plan: { before: {}, restores: 1 } }],
    ['failed', /definition. mesoctl task logs t1 --stdout --stderr$/, kept, { ...failed, ...FIRST }],
    ['failed', /rollback failed too. No disk/, {}, { ...failed, rollbackFailure: obstacle }],
    ['superseded', /was superseded.* needs it. mesoctl task logs t1 --stdout --stderr$/, kept, failed],
    ['rolled-back', /definition. mesoctl task logs t1 --stdout --stderr$/, {}, failed],
    ['failed', /project logs shop web$/, {}, { failure: { ...failed.failure, taskId: undefined } }],
    ['rolled-back', /was aborted and was rolled back.* project history shop$/, {}, { failure: { code: 'cancelled' } }],
  ])('that is %s matches %s', (state, expected, services, more) => {
    const { advice, code, message, subject, try: commands } = judgeRelease(factsOf(state, services, more));
    const words = [code, subject.kind, subject.name, subject.task, message, advice, ...commands];
    expect(words.filter(Boolean).join(' ')).toMatch(expected);
  });
});
