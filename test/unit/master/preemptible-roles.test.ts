/** SET_PREEMPTIBLE in a cluster with masters of several releases. */
import { expect, it } from 'vitest';
import { setPreemptible } from '../../../src/daemon/master/http/extension/role-settings.js';
import { RecordCache, type RecordValue } from '../../../src/daemon/master/registry/record-store.js';
import type { RaftMembersView } from '../../../src/raft/node/protocol.js';
import type { Caller } from '../../../src/security/caller.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';

const ADMIN: Caller = { proof: 'token', principal: 'ann', level: 'admin' };

it.each<[string, number | undefined, Caller, object]>([
  ['marks a role once all masters are upgraded', 5, ADMIN, { type: 'SET_PREEMPTIBLE' }],
  [
    'names a master of an earlier release',
    4,
    ADMIN,
    { code: 'conflict', message: expect.stringContaining('m2 runs a version') },
  ],
  [
    'names a master whose release is unknown',
    undefined,
    ADMIN,
    { code: 'conflict', message: expect.stringContaining('m2 is not connected') },
  ],
  ['rejects an account of another team', 5, { ...ADMIN, level: 'operate', roles: ['web'] }, { code: 'forbidden' }],
])('%s', async (_, features, caller, expected) => {
  const cache = new RecordCache();
  const change = async (changes: readonly RecordValue[]) => {
    cache.put(changes);
    return { ok: true } as const;
  };
  const members = async () => ({ members: [{ name: 'm2', features }] }) as unknown as RaftMembersView;
  const registry = { members, records: Object.assign(cache, { change }) };
  const result = await setPreemptible(
    { approver: createApprover({ hasAccounts: true }), config: { roles: undefined }, registry },
    { type: 'SET_PREEMPTIBLE', set_preemptible: { role: 'spark', preemptible: true } },
    { caller, extendAuditLine: () => undefined },
  );
  expect(result).toMatchObject(expected);
  expect(cache.all('preemptible-role').has('spark')).toBe('type' in expected);
});
