// Contents, rotation and write failures of the audit log.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { AuditFileWriter } from '../../../src/daemon/http/audit/audit-file.js';
import {
  MASTER_CALL_PERMISSIONS,
  MASTER_EXTENSION_CALL_PERMISSIONS,
  SCHEDULER_CALL_PERMISSIONS,
} from '../../../src/daemon/master/auth/call-permissions.js';
import { Auditor, auditLineOfCall, auditLineOfRequest } from '../../../src/http/audit/auditor.js';
import { ANONYMOUS_CALLER } from '../../../src/security/caller.js';
import { silentLogger } from '../http/fixture.js';

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-audit-'));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

describe('audit entries', () => {
  const id = (value: string) => ({ value });
  test.each([
    ['TEARDOWN', MASTER_CALL_PERMISSIONS.TEARDOWN, { teardown: { framework_id: id('9d4b-0003') } }, '9d4b-0003'],
    [
      'UPDATE_WEIGHTS',
      MASTER_CALL_PERMISSIONS.UPDATE_WEIGHTS,
      { update_weights: { weight_infos: [{ role: 'a', weight: 2 }, { role: 'b' }] } },
      'a b',
    ],
    [
      'START_MAINTENANCE',
      MASTER_CALL_PERMISSIONS.START_MAINTENANCE,
      { start_maintenance: { machines: [{ hostname: 'n1' }] } },
      'n1',
    ],
    ['READ_FILE', MASTER_CALL_PERMISSIONS.READ_FILE, { read_file: { path: '/master/log', offset: 0 } }, '/master/log'],
    ['KILL', SCHEDULER_CALL_PERMISSIONS.KILL, { framework_id: id('f'), kill: { task_id: id('web.1') } }, 'web.1'],
    [
      'SET_USER',
      MASTER_EXTENSION_CALL_PERMISSIONS.SET_USER,
      { set_user: { name: 'ann', password: 'secretword' } },
      'ann',
    ],
    ['CREATE_TOKEN', MASTER_EXTENSION_CALL_PERMISSIONS.CREATE_TOKEN, { create_token: { user: 'ann' } }, 'ann'],
    ['SET_LOGGING_LEVEL', MASTER_CALL_PERMISSIONS.SET_LOGGING_LEVEL, { set_logging_level: { level: 3 } }, '3'],
  ] as const)('names the target of a %s call', (type, need, call, object) => {
    expect(auditLineOfCall(type, need, { type, ...call })).toEqual({ event: 'call', action: type, object });
  });

  test('skips read-only calls and requests', () => {
    expect(auditLineOfCall('GET_STATE', MASTER_CALL_PERMISSIONS.GET_STATE, {})).toBeUndefined();
    expect(auditLineOfCall('GET_FLAGS', MASTER_CALL_PERMISSIONS.GET_FLAGS, {})).toBeUndefined();
    expect(auditLineOfCall('DECLINE', SCHEDULER_CALL_PERMISSIONS.DECLINE, {})).toBeUndefined();
    const quota = { at: 'object', actions: ['get_quotas', 'update_quotas'] } as const;
    const request = { method: 'GET', path: '/quota', query: new URLSearchParams() };
    expect(auditLineOfRequest(request, quota, true)).toBeUndefined();
    expect(auditLineOfRequest({ ...request, method: 'DELETE' }, quota, false)).toMatchObject({
      action: 'DELETE /quota',
    });
  });

  test('names the path of a file read', () => {
    const request = { method: 'GET', path: '/files/read', query: new URLSearchParams('path=/master/log&offset=0') };
    expect(auditLineOfRequest(request, { at: 'route', action: 'access_mesos_logs' }, true)).toEqual({
      event: 'request',
      action: 'GET /files/read',
      object: '/master/log',
    });
  });

  test('records the principal, remote address and outcome', () => {
    const lines: unknown[] = [];
    const auditor = new Auditor({
      member: () => 'm1',
      clock: { now: () => ({ monotonicMs: 0, unixMs: Date.UTC(2026, 10, 22, 14, 2, 31, 120) }) },
      write: (line) => lines.push(JSON.parse(line)),
    });
    const ann = { proof: 'token', principal: 'ann', level: 'operate', credential: 'a1b2c3d4e5' } as const;
    const line = { event: 'call', action: 'TEARDOWN', object: '9d4b-0003' } as const;
    const request = { headers: { authorization: 'Bearer secretword' } };
    auditor.record({ caller: ann, remoteIp: '10.0.0.9', request }, 403, line);
    auditor.record({ caller: ann, remoteIp: '10.0.0.9', request }, 200, undefined);
    expect(lines).toEqual([
      {
        ...{ time: '2026-11-22T14:02:31.120Z', member: 'm1', event: 'call', action: 'TEARDOWN', object: '9d4b-0003' },
        ...{
          principal: 'ann',
          via: 'token',
          credential: 'a1b2c3d4e5',
          remote: '10.0.0.9',
          outcome: 'denied',
          status: 403,
        },
      },
    ]);
    // A 401 for a request without credentials is not logged, and entries for failed logins are rate-limited.
    const stranger = { caller: ANONYMOUS_CALLER, remoteIp: '10.0.0.66' };
    auditor.record({ ...stranger, request: { headers: {} } }, 401, undefined);
    expect(lines).toHaveLength(1);
    for (let i = 0; i < 100; i++) auditor.record({ ...stranger, request }, 401, undefined);
    expect(lines).toHaveLength(11);
    auditor.record({ caller: ann, remoteIp: '10.0.0.9', request }, 307, line);
    expect(lines.at(-1)).toMatchObject({ outcome: 'redirected' });
  });
});

test('the audit file has mode 0600, rotates when full and keeps four old files', async () => {
  const path = join(scratch, 'audit.log');
  const file = await AuditFileWriter.open({ path, logger: silentLogger, maxBytes: 100 });
  for (let i = 0; i < 12; i++) {
    file.add(`${i} ${'x'.repeat(60)}`);
    await file.close();
  }
  expect(readdirSync(scratch).toSorted()).toEqual([
    'audit.log',
    ...[1, 2, 3, 4].map((number) => `audit.log.${number}`),
  ]);
  expect(readFileSync(path, 'utf8')).toMatch(/^11 x+\n$/);
  expect(readFileSync(`${path}.4`, 'utf8')).toMatch(/^7 x+\n$/);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  const again = await AuditFileWriter.open({ path, logger: silentLogger });
  again.add('more');
  await again.close();
  expect(readFileSync(path, 'utf8')).toMatch(/^11 x+\nmore\n$/);
});

test('logs a write failure once and records the number of lost audit lines', async () => {
  const errors: unknown[] = [];
  const path = join(scratch, 'gone', 'audit.log');
  await expect(AuditFileWriter.open({ path, logger: silentLogger })).rejects.toMatchObject({ code: 'BAD_INPUT' });
  const file = await AuditFileWriter.open({
    path: join(scratch, 'full.log'),
    logger: { ...silentLogger, error: (data: unknown) => void errors.push(data) },
    maxBytes: 10,
  });
  // Old files cannot be renamed onto a directory.
  mkdirSync(join(scratch, 'full.log.4'));
  writeFileSync(join(scratch, 'full.log.3'), 'old');
  for (let i = 0; i < 3; i++) {
    file.add(`line ${i} is long`);
    await file.close();
  }
  expect(errors).toHaveLength(1);
  rmSync(join(scratch, 'full.log.4'), { recursive: true });
  file.add('last');
  await file.close();
  const [last, lost] = readFileSync(join(scratch, 'full.log'), 'utf8').trim().split('\n');
  expect([last, JSON.parse(lost ?? '')]).toEqual(['last', expect.objectContaining({ event: 'lost', lines: 2 })]);
});

test('lines that are dropped during a write are reported', async () => {
  const path = join(scratch, 'slow.log');
  const file = await AuditFileWriter.open({ path, logger: silentLogger });
  file.add('first');
  // The write starts after one microtask.
  await Promise.resolve();
  for (const line of ['x'.repeat(8 * 1024 * 1024 + 1), 'dropped', 'dropped']) file.add(line);
  await file.close();
  expect(readFileSync(path, 'utf8').slice(-100)).toContain('"event":"lost","lines":2}');
});
