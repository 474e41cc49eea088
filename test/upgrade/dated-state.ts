/**
 * Reads the parts of a stored registry that expire: logins, history and usage. A running master adds to them, so its
 * components read them here, with a clock that stands at the time of the recording.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isRejection } from '../../src/base/rejection.js';
import { readKeys } from '../../src/daemon/auth/nodes/key-files.js';
import { USER_RECORD_TABLE } from '../../src/daemon/master/accounts/account-records.js';
import { MasterAccounts } from '../../src/daemon/master/accounts/master-accounts.js';
import { HistoryRecorder } from '../../src/daemon/master/history/history-recorder.js';
import type { RecordValue } from '../../src/daemon/master/registry/record-store.js';
import { SecretStore, type SecretStoreOptions } from '../../src/daemon/master/secrets/secret-store.js';
import { refreshTokenName } from '../../src/daemon/master/sso/external-accounts.js';
import { UsageLedger } from '../../src/daemon/master/usage/usage-ledger.js';
import { ALLOW_ALL_APPROVER } from '../../src/security/rules/approver.js';
import { decodeProtobuf, encodeProtobuf } from '../../src/wire/codec.js';
import { Records, StoreAnswer, StoreQuestion } from '../../src/wire/gen/mesoctl-registry.js';
import type { Entry } from '../../src/wire/gen/mesoctl-store.js';
import { DAY_MS } from '../../src/wire/usage.js';
import type { Json } from '../harness/api.mjs';
import { MemoryRecordStore } from '../harness/memory-record-store.js';
import { silentLogger as logger } from '../unit/http/fixture.js';
import { withRegistry } from './stored-registry.js';

export const LOGINS_FILE = 'client/logins.json';

export interface RecordedLogins {
  /** When the recording ended. */
  readonly atMs: number;
  readonly tokens: { readonly person: string; readonly ci: string };
}

export async function readDatedState(copy: string): Promise<Json> {
  const logins: RecordedLogins = JSON.parse(readFileSync(join(copy, LOGINS_FILE), 'utf8'));
  return { logins: readLogins(copy, logins), ...(await readHistoryAndUsage(copy, logins.atMs)) };
}

function readLogins(copy: string, { atMs, tokens }: RecordedLogins): Json {
  const clock = clockAt(atMs);
  const records = new MemoryRecordStore();
  const shared = decodeProtobuf(
    Records,
    withRegistry(join(copy, 'master'), (machine) => machine.encodeShared()),
  );
  assert(!isRejection(shared));
  records.put(shared.records as RecordValue[]);
  const accounts = new MasterAccounts({ records, clock, pin: () => '' });
  const authority = readKeys(join(copy, 'master'))?.authority;
  const { sealed } = new SecretStore({
    ...{ clock, logger, approver: ALLOW_ALL_APPROVER, onChange: () => undefined },
    registry: { records } as unknown as SecretStoreOptions['registry'],
    cas: { activeCas: () => (authority ? [authority] : []), areAllMastersSecured: async () => true },
  });
  return {
    callers: Object.values(tokens).map((token) => accounts.checkToken(token, atMs)),
    clientSecret: sealed.read('sso/client-secret'),
    accounts: USER_RECORD_TABLE.all(records)
      .filter(({ user }) => user.external !== undefined)
      .map((stored) => ({ ...stored.user, refreshToken: sealed.read(refreshTokenName(stored)) })),
  };
}

export async function readHistoryAndUsage(directory: string, atMs: number): Promise<Json> {
  const store = {
    read: async (namespace: string, prefix = '') => readStore(directory, namespace, prefix),
    write: async () => false,
  };
  const recorder = new HistoryRecorder({
    clock: clockAt(atMs),
    logger,
    store,
    masterName: 'm1',
    readVersions: async () => ({}),
  });
  recorder.onLeadership('leading');
  const history = (await recorder.load()).query({ since: 0 }, atMs / 1000);
  const today = Math.floor(atMs / DAY_MS);
  const usage = [];
  for await (const [day, totals] of new UsageLedger(store).readPeriod(today - 1, today))
    usage.push({ day, totals: Object.fromEntries(totals) });
  return { history, usage };
}

function clockAt(unixMs: number) {
  return { now: () => ({ unixMs, monotonicMs: 0 }) };
}

function readStore(directory: string, namespace: string, prefix: string): Entry[] {
  const question = encodeProtobuf(StoreQuestion, { read: { namespace, prefix } });
  const answer = decodeProtobuf(
    StoreAnswer,
    withRegistry(join(directory, 'master'), (machine) => machine.query(question)),
  );
  assert(!isRejection(answer) && answer.entries?.more !== true);
  return [...(answer.entries?.entries ?? [])];
}
