import { expect, test, vi } from 'vitest';
import { describeJob } from '../../../src/cli/workloads/job/show-job.js';
import { describeWaitReason } from '../../../src/services/api/messages/queue-messages.js';
import { withJobVerdict } from '../../../src/services/compat/add-verdicts.js';
import { adviseOnRun } from '../../../src/services/diagnosis/run-advice.js';
import { describeActivity } from '../../../src/services/http/extension/run-activity.js';
import type { Run } from '../../../src/services/records/jobs.js';
import { explainJob, explainJobState } from '../../../src/views/explain/explain-job.js';
import { QUEUED_GANG } from '../../harness/batch-reports.js';
import { jobOf } from '../../harness/fake-services.js';

/** Returns a client of a cluster without problems. `list` answers the other calls of the extension API. */
function clientOf(list: () => Promise<object>) {
  const callExtension = vi.fn().mockImplementation(async ({ type }) => (type === 'LIST_PROBLEMS' ? {} : list()));
  return { accessToAgent: vi.fn(), callExtension, find: vi.fn().mockResolvedValue({}), why: vi.fn() };
}

test('why job reports unreachable tasks of a run, and works if the master cannot list tasks', async () => {
  const job = jobOf('train', 'failed', 1);
  const runs = job.runs.map((run) => ({ ...run, state: 'running' as const, endedAt: undefined }));
  const list = vi
    .fn()
    .mockResolvedValueOnce({ list: { total: 1 } })
    .mockRejectedValueOnce(new Error('501'));
  const client = clientOf(list);
  const explain = () => explainJob(withJobVerdict({ ...job, runs }), client, Date.now(), new AbortController().signal);
  expect((await explain()).summary).toContain('1 task whose agent is unreachable');
  expect((await explain()).summary).toContain('train is running');
});

test.each([
  ['running', 'DISCONNECTED', 0, true],
  ['starting', 'DISCONNECTED', 0, true],
  ['running', undefined, 1, true],
  ['running', 'ACTIVE', 1, false],
  ['starting', undefined, 0, false],
] as const)(
  'why job doubts a %s run whose agent is %s, with %i awaited agents: %s',
  async (state, agentState, awaited_agents, mentionsDisconnection) => {
    const job = jobOf('train', 'failed', 1);
    const runs = job.runs.map((run) => ({ ...run, state, endedAt: undefined }));
    const agents = agentState ? [{ state: agentState, hostname: 'node-1' }] : [];
    const list = vi
      .fn()
      .mockResolvedValueOnce({ list: { total: 0 } })
      .mockResolvedValueOnce({ list: { total: agents.length, objects: { agents }, awaited_agents } });
    const client = clientOf(list);
    const { summary } = await explainJob(withJobVerdict({ ...job, runs }), client, 0, new AbortController().signal);
    expect(summary.includes('is disconnected')).toBe(mentionsDisconnection);
  },
);

test('a claim whose agents were used up is described as pending', () => {
  const reason = { type: 'claim', state: 'holding', held: 0, awaited: [] } as const;
  expect(describeWaitReason({ ...QUEUED_GANG, reason })).toMatch(/: the master is choosing agents$/);
});

test('job show marks an unreachable member, and why job suggests no logs on a lost agent', () => {
  const job = jobOf('train', 'failed', 1);
  const member = { index: 7, state: 'running', attempt: 1, taskId: 't', isAgentLost: true } as const;
  expect(describeJob(withJobVerdict(job), Date.now(), [member])).toMatch(/7 +unreachable/);
  const runs = job.runs.map((run) => ({ ...run, failedIndex: 7, isAgentLost: true as const }));
  expect(explainJobState(withJobVerdict({ ...job, runs }), Date.now()).commands).toEqual(['mesoctl job retry train']);
});

test.each([
  ['no-agents', 'AGENTS_CLAIMED', 'other claims hold the matching agents', 'other claims hold the matching agents'],
  ['pending', 'PENDING', 'the master has not chosen agents yet', 'the master is choosing agents'],
  ['pending', undefined, 'timeout', 'the request to hold agents failed: timeout'],
] as const)('a claim in the state %s with the cause %s is described by that cause', (state, cause, message, text) => {
  const reason = { type: 'claim', state, cause, message, held: 0, awaited: [] } as const;
  expect(describeWaitReason({ ...QUEUED_GANG, reason })).toContain(`mem: ${text}`);
});

test('why job names the last failure and the time of the retry during a backoff', () => {
  const job = jobOf('train', 'failed', 1);
  const since = new Date(2026, 0, 1, 3, 26).getTime();
  const queued = { ...QUEUED_GANG, since, reason: { type: 'backoff', until: since + 60_000 } } as const;
  const waiting = { state: 'waiting', endedAt: undefined, message: 'rank 1 failed', queued } as const;
  const runs = job.runs.map((run) => ({ ...run, ...waiting }));
  expect(explainJobState(withJobVerdict({ ...job, runs }), since).summary).toMatch(
    /^train retries at 03:27\. .*: rank 1 failed\.$/,
  );
});

test("why job asks the master about the run's constraints", async () => {
  const job = jobOf('train', 'failed', 1);
  const spec = { ...job.spec, run: { ...job.spec.run, constraints: [['rack', 'IS', 'b2'] as const] } };
  const runs = job.runs.map((run) => ({ ...run, spec, state: 'waiting' as const, endedAt: undefined }));
  const client = { accessToAgent: vi.fn(), callExtension: vi.fn(), find: vi.fn(), why: vi.fn() };
  client.why.mockResolvedValue({ summary: '' });
  await explainJob(withJobVerdict({ ...job, spec, runs }), client, Date.now(), new AbortController().signal);
  expect(JSON.stringify(client.why.mock.calls[0]?.[0].constraints)).toContain('b2');
});

test.each([
  ['aurora-web-0', /another framework.*request less/],
  ['sweep.20270101T000000Z-abc_1.1', /^Wait\.$/],
])('a gang that waits for the task %s without a time limit is advised %s', (taskId, advice) => {
  const reason = { type: 'claim', state: 'holding', held: 0, awaited: [{ host: 'n0', taskIds: [taskId] }] } as const;
  const queued = { ...QUEUED_GANG, reason };
  const [run] = jobOf('train', 'failed', 1).runs;
  expect(run && adviseOnRun({ ...run, state: 'waiting', endedAt: undefined }, queued)?.text).toMatch(advice);
  expect(describeWaitReason(queued)).toContain('n0 has room once tasks finish (');
});

test('why job warns if the time limit of a running run reaches into the maintenance of its machine', () => {
  const job = jobOf('train', 'failed', 1);
  const now = Date.now();
  const explain = (timeoutSeconds: number) => {
    const runs = job.runs.map((finished) => {
      const spec = { ...finished.spec, run: { ...finished.spec.run, timeoutSeconds } };
      const place = { agentId: 'S1', host: 'n1', launchedAt: now, ports: [] } as unknown as Run['place'];
      const run = { ...finished, spec, place, state: 'running' as const, startedAt: now, endedAt: undefined };
      const agent = { id: 'S1', host: 'n1', attributes: [], isDraining: false, unavailableAt: now + 7_200_000 };
      const view = { agents: new Map([['S1', agent]]), usage: new Map() };
      return { ...run, activity: describeActivity(run, { activeMembersOf: () => new Map() }, view, now) };
    });
    return explainJobState(withJobVerdict({ ...job, runs }), now);
  };
  expect(explain(7_200).summary).not.toContain('maintenance');
  expect(explain(7_201)).toMatchObject({
    summary: expect.stringContaining("The maintenance of n1 begins in 2h, and the run's time limit ends later."),
    commands: ['mesoctl maintenance show'],
  });
});
