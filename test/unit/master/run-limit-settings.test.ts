/** Changes of run limits by clients that know `runs_only`, and by those that do not. */
import { beforeEach, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { TeamRecords } from '../../../src/daemon/master/accounts/team-records.js';
import { setRunLimits } from '../../../src/daemon/master/http/extension/role-settings.js';
import type { RecordValue } from '../../../src/daemon/master/registry/record-store.js';
import { readRunLimits, toRunLimitsRecord } from '../../../src/daemon/master/registry/run-limit-records.js';
import type { RaftMembersView } from '../../../src/raft/node/protocol.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { storeTeam } from '../../../src/views/operations/access/teams.js';
import { sendRunLimits } from '../../../src/views/operations/role-settings.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import type { RunLimits } from '../../../src/wire/gen/mesoctl-claims.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';

const LAB = { role: 'lab' };
const ANN = { role: 'lab', account: 'ann' };
let records: MemoryRecordStore;

beforeEach(() => {
  records = new MemoryRecordStore();
  records.put([
    toRunLimitsRecord({ ...LAB, runs_only: true }),
    toRunLimitsRecord({ ...ANN, runs_only: false, max_priority: 5 }),
  ]);
});

async function callExtension(call: api.Call) {
  if (call.set_team !== undefined) {
    const plan = new TeamRecords(records).planSet(call.set_team, {});
    if (isRejection(plan)) throw new Error(plan.message);
    return records.change(plan.records.changes as RecordValue[], plan.records.expected as RecordValue[]);
  }
  const members = async () => ({ members: [] }) as unknown as RaftMembersView;
  return setRunLimits(
    { approver: createApprover({ hasAccounts: true }), config: { roles: undefined }, registry: { members, records } },
    call,
    { caller: { proof: 'token', principal: 'boss', level: 'admin' }, extendAuditLine: () => undefined },
  );
}

const session = { client: { callExtension }, timeoutMs: 60_000 } as never;
const set = (limits: RunLimits) => callExtension({ type: 'SET_RUN_LIMITS', set_run_limits: { limits } });
const teamWith = (run_limits: RunLimits) => ({ name: 'lab', policy: {}, quota: { run_limits } });
const stored = () => readRunLimits(records).map(({ max_priority, runs_only }) => [max_priority, runs_only]);

it('keeps the setting of a role and the exemption of an account if a call omits runs_only', async () => {
  await set({ ...LAB, max_priority: 9 });
  await set(ANN);
  expect(stored()).toEqual([
    [9, true],
    [undefined, false],
  ]);
});

it("keeps runs_only if a team's quota omits it", async () => {
  await callExtension({ type: 'SET_TEAM', set_team: { team: teamWith({ ...LAB, max_priority: 9 }) } });
  expect(stored()[0]).toEqual([9, true]);
});

it('keeps a runs_only that a concurrent call has set', async () => {
  await Promise.all([set({ ...ANN, runs_only: true }), set({ ...ANN, max_priority: 9 })]);
  expect(stored()[1]).toEqual([9, true]);
});

it('removes runs_only if the commands send limits without it', async () => {
  for (const limits of [LAB, ANN]) await sendRunLimits(limits, false, session);
  expect(stored()).toEqual([]);
});

it('removes runs_only if the commands store a team without it', async () => {
  const options = { dryRun: false, force: false };
  await storeTeam({ team: teamWith({ ...LAB, max_priority: 9 }) }, new Map(), options, session);
  expect(stored()[0]).toEqual([9, undefined]);
});
