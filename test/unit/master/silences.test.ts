/** Which problems a silence covers, who may set one, and how the views show it. */
import { describe, expect, it } from 'vitest';
import { listSilences, setSilence } from '../../../src/daemon/master/http/extension/silence-calls.js';
import { SILENCE_RECORDS } from '../../../src/daemon/master/notifications/silence-records.js';
import { markSilenced } from '../../../src/daemon/master/problems/silences.js';
import { toProblem } from '../../../src/views/fields/health/problems.js';
import { problemHeadline } from '../../../src/views/plain/problem-lines.js';
import type { SetSilence } from '../../../src/wire/gen/mesoctl-history.js';
import type { Problem } from '../../../src/wire/gen/mesoctl-problems.js';
import { validateExtensionCall } from '../../../src/wire/validation/extension-call.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';

const subjectOf = (text: string) => ({ kind: text.split(' ')[0] ?? '', id: text.split(' ')[1] ?? '' });
const silenceOf = (text: string, until = 100, role = 'shop') => ({ subject: subjectOf(text), role, until });

function problemOf(subject: string, ...others: string[]): Problem {
  const common = { id: subject, severity: 'CRITICAL', title: 'it is down', since: 0 } as const;
  const symptoms = (others.length > 0 ? others : [subject]).map((one) => ({
    ...common,
    code: 'down',
    role: 'shop',
    subject: subjectOf(one),
  }));
  return { ...common, cause: 'OTHER', subject: subjectOf(subject), symptoms };
}

describe('a silence', () => {
  it.each([
    ['project shop', ['project shop'], true],
    ['project shop', ['app /shop/web'], true],
    ['project shop', ['job shop.migrate'], true],
    ['project shop', ['volume /shop:data'], true],
    ['project shop', ['volume /shop/db/1234abcd'], true],
    ['project shop', ['app /shopping/web'], false],
    ['project shop', ['job shopping.migrate'], false],
    ['project shop', ['app /shop'], false],
    ['project shop', ['project shop', 'app /shop/web', 'app /blog/web'], false],
    ['project shop', ['agent S1', 'app /shop/web'], false],
    ['project shop', ['ingress edge', 'app /shop/ingress'], false],
    ['project shop', ['apps apps', 'app /shop/web', 'app /shop/api'], true],
    ['project shop', ['apps apps', 'app /shop/web', 'app /blog/web'], false],
    ['project shop', ['routes shop/certificate', 'app /shop/web'], true],
    ['project shop', ['volume shop#data#1'], true],
    ['project shop', ['volume shop_db#data#1'], true],
    ['project shop', ['volume shopping#data#1'], false],
    ['app /shop/db', ['volume shop_db#data#1'], true],
    ['app /shop/db', ['volume shop_db2#data#1'], false],
    ['app /shop/db', ['app /shop/db'], true],
    ['app /shop/db', ['volume /shop/db/1234abcd'], true],
    ['app /shop/db', ['app /shop/db2'], false],
    ['app /shop/db', ['project shop', 'app /shop/db'], false],
  ])('of %s covers the problem %j: %s', (silenced, [subject = '', ...others], isCovered) => {
    const { silenced_until } = markSilenced(problemOf(subject, ...others), [silenceOf(silenced)], 50);
    expect(silenced_until).toBe(isCovered ? 100 : undefined);
  });

  it('covers neither another role, nor workloads that the list omits, nor the time after its end', () => {
    const [web, silences] = [problemOf('app /shop/web'), [silenceOf('project shop')]];
    const marked = [
      markSilenced(web, [silenceOf('project shop', 100, 'bank')], 50),
      markSilenced({ ...web, omitted: [{ severity: 'WARNING', count: 1 }] }, silences, 50),
      markSilenced(markSilenced(web, silences, 50), silences, 100),
    ];
    expect(marked.map((one) => one.silenced_until)).toEqual([undefined, undefined, undefined]);
  });

  it('ends for a problem as soon as one of its workloads is no longer covered', () => {
    const silences = [silenceOf('project shop', 300), silenceOf('app /blog/web', 100), silenceOf('project blog', 200)];
    const problem = problemOf('app /shop/web', 'app /shop/web', 'app /blog/web');
    expect(markSilenced(problem, silences, 50).silenced_until).toBe(200);
  });

  it('is in the headline of top', () => {
    const problem = toProblem({ ...problemOf('app /shop/web'), since: 40, silenced_until: 7_300 });
    expect(problemHeadline(problem, 100)).toBe('it is down, for 60s, silenced for 2h more');
  });
});

describe('SET_SILENCE', () => {
  const REQUEST: SetSilence = { subject: subjectOf('project shop'), role: 'shop', seconds: 60 };
  const SAM = { principal: 'sam', roles: ['shop', 'shop/eu'] } as never;
  const BEA = { principal: 'bea', roles: ['bank'] } as never;

  function createLeader(features: (number | undefined)[] = [8]) {
    const [records, history] = [new MemoryRecordStore(), { now: 1_000 }];
    const members = async () => ({ members: features.map((one, at) => ({ name: `m${at}`, features: one })) });
    const approves = ({ roles }: { roles: string[] }, _action: string, object: { roles: string[] }) =>
      object.roles.every((role) => roles.includes(role));
    const context = { approver: { approves }, history, registry: { members, records } } as never;
    const set = (fields: Partial<SetSilence> = {}, caller = SAM) =>
      setSilence(context, { ...REQUEST, ...fields }, caller);
    return { context, history, records, set };
  }

  it.each([
    [{ subject: subjectOf('agent S1') }],
    [{ subject: subjectOf('app shop/web') }],
    [{ subject: subjectOf('project shop/web') }],
    [{ seconds: 7 * 86_400 + 1 }],
    [{ role: undefined }],
    [{ role: '..' }],
    [{ reason: 'x'.repeat(256) }],
  ])('rejects %j', (fields) => {
    const validate = (set_silence: SetSilence) => validateExtensionCall({ type: 'SET_SILENCE', set_silence })?.code;
    expect([validate(REQUEST), validate({ ...REQUEST, ...fields })]).toEqual([undefined, 'invalid']);
  });

  it("lets no other team set, see or end a role's silence", async () => {
    const { context, set } = createLeader();
    expect(await set({}, BEA)).toMatchObject({ code: 'forbidden' });
    await set();
    expect(await set({ seconds: 0 }, BEA)).toMatchObject({ code: 'forbidden' });
    expect(await set({ seconds: 0, role: undefined }, BEA)).toMatchObject({ code: 'not-found' });
    expect([listSilences(context, BEA), listSilences(context, SAM)]).toMatchObject([
      [],
      [{ author: 'sam', until: 1_060 }],
    ]);
    await set({ seconds: 0, role: undefined });
    expect(listSilences(context, SAM)).toEqual([]);
  });

  it('limits the silences of a top-level role, but counts no replaced or expired one', async () => {
    const { history, records, set } = createLeader();
    for (let i = 0; i < 100; i++) await set({ subject: subjectOf(`app /web${i}`), role: 'shop/eu' });
    expect(await set()).toMatchObject({ message: expect.stringContaining('role shop already has 100 silences') });
    expect(await set({ subject: subjectOf('app /web0'), role: 'shop/eu' })).toHaveProperty('silences');
    expect(await set({ role: 'bank' }, BEA)).toHaveProperty('silences');
    history.now += 60;
    await set();
    expect(SILENCE_RECORDS.all(records)).toMatchObject([{ role: 'shop' }]);
  });

  it('is refused while a master runs an older version, but not while one is down', async () => {
    expect(await createLeader([8, 7]).set()).toMatchObject({
      message: expect.stringContaining('m1 runs a version without'),
    });
    expect(await createLeader([8, undefined]).set()).toHaveProperty('silences');
  });
});
