import { describe, expect, it } from 'vitest';
import {
  assessAgentHealth,
  assessFrameworkHealth,
  assessOfferHealth,
  assessRoleHealth,
  assessTaskHealth,
  isBelowGuarantee,
  taskCauseLabel,
} from '../../../../src/views/fields/health/health.js';
import { formatDownloadMessage } from '../../../../src/wire/download-progress.js';
import type * as api from '../../../../src/wire/gen/mesoctl-api.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';

const NOW = 1000;

function task(state: mesos.TaskState, more: Partial<api.Task> = {}): api.Task {
  return { framework_id: { value: 'f' }, task_id: { value: 't' }, state, ...more };
}

describe('assessTaskHealth', () => {
  it.each([
    ['TASK_FAILED', 'bad', 'failed'],
    ['TASK_ERROR', 'bad', 'error'],
    ['TASK_LOST', 'bad', 'lost'],
    ['TASK_DROPPED', 'bad', 'dropped'],
    ['TASK_UNREACHABLE', 'unknown', 'agent'],
    ['TASK_GONE', 'unknown', 'agent'],
    ['TASK_GONE_BY_OPERATOR', 'unknown', 'agent'],
    ['TASK_UNKNOWN', 'unknown', 'unknown'],
    ['TASK_KILLING', 'waiting', 'killing'],
    ['TASK_RUNNING', 'normal', ''],
    ['TASK_FINISHED', 'normal', ''],
    ['TASK_KILLED', 'normal', ''],
    ['TASK_STAGING', 'normal', ''],
  ] as const)('rates %s as %s', (state, severity, note) => {
    expect(assessTaskHealth(task(state), NOW)).toEqual({ severity, note, dueAt: undefined });
  });

  it('flags a task that has not started 60 s after its launch', () => {
    const starting = task('TASK_STARTING', { launched_at: NOW - 59, since: NOW - 1 });
    expect(assessTaskHealth(starting, NOW)).toEqual({ severity: 'normal', note: '', dueAt: NOW + 1 });
    expect(assessTaskHealth(starting, NOW + 1)).toEqual({ severity: 'waiting', note: 'not started', dueAt: undefined });
    const pulling = task('TASK_STAGING', {
      since: NOW - 71,
      message: formatDownloadMessage({ uri: 'docker://registry.lan/web', files_done: 0, files: 1, bytes: 0 }),
    });
    expect(assessTaskHealth(pulling, NOW).note).toBe('image');
  });

  it('marks a running task that fails its health check as unhealthy', () => {
    expect(assessTaskHealth(task('TASK_RUNNING', { healthy: false }), NOW)).toMatchObject({
      severity: 'bad',
      note: 'unhealthy',
    });
    expect(assessTaskHealth(task('TASK_RUNNING', { healthy: true }), NOW).severity).toBe('normal');
  });
});

describe('a killed task', () => {
  it('is a problem only if it was unhealthy', () => {
    const killed = task('TASK_KILLED', { healthy: false, message: 'Command terminated with signal Killed' });
    expect(assessTaskHealth(killed, NOW)).toMatchObject({ severity: 'bad', note: 'unhealthy' });
    expect(assessTaskHealth({ ...killed, healthy: undefined }, NOW)).toMatchObject({ severity: 'normal', note: '' });
  });
});

describe('taskCauseLabel', () => {
  const failed = (reason: mesos.TaskStatus_Reason | undefined, message?: string) =>
    taskCauseLabel(task('TASK_FAILED', { reason, message }));

  it.each(['image', 'files'])('names the input that a launch could not obtain: %s', (missing_input) => {
    const reason = 'REASON_CONTAINER_LAUNCH_FAILED';
    expect(taskCauseLabel(task('TASK_FAILED', { reason, message: '404', missing_input }))).toBe(missing_input);
  });

  it.each([
    ['REASON_CONTAINER_LIMITATION_MEMORY', 'Command terminated with signal Killed', 'OOM'],
    ['REASON_CONTAINER_LIMITATION_DISK', undefined, 'disk limit'],
    ['REASON_COMMAND_EXECUTOR_FAILED', 'Command exited with status 137', 'exit 137'],
    ['REASON_COMMAND_EXECUTOR_FAILED', 'Command terminated with signal Killed', 'killed'],
    ['REASON_COMMAND_EXECUTOR_FAILED', 'Command terminated with signal Segmentation fault (core dumped)', 'signal 11'],
    ['REASON_CONTAINER_LAUNCH_FAILED', 'cannot execute /opt/registry/bin/pull: No such file or directory', 'launch'],
    ['REASON_CONTAINER_LAUNCH_FAILED', 'No such file or directory', 'launch'],
    ['REASON_EXECUTOR_TERMINATED', undefined, 'executor'],
    ['REASON_AGENT_REMOVED', undefined, 'agent'],
    ['REASON_TASK_INVALID', undefined, 'invalid'],
    ['REASON_TASK_UNAUTHORIZED', undefined, 'not allowed'],
    ['REASON_TASK_GROUP_UNAUTHORIZED', undefined, 'not allowed'],
    ['REASON_RECONCILIATION', undefined, 'failed'],
    [undefined, undefined, 'failed'],
  ] as const)('labels %s with the message %j as %s', (reason, message, cause) => {
    expect(failed(reason, message)).toBe(cause);
  });
});

describe('assessAgentHealth and assessFrameworkHealth', () => {
  it('assign a severity to each abnormal state', () => {
    const agent = (state: api.Agent_State) => assessAgentHealth({ agent_id: { value: 'a' }, state }).severity;
    expect(agent('ACTIVE')).toBe('normal');
    expect(agent('UNREACHABLE')).toBe('unknown');
    expect(agent('DISCONNECTED')).toBe('unknown');
    expect(agent('DRAINING')).toBe('waiting');
    const framework = (state: api.Framework_State, back_pressured = false) =>
      assessFrameworkHealth({ framework_id: { value: 'f' }, state, back_pressured });
    expect(framework('ACTIVE').severity).toBe('normal');
    expect(framework('ACTIVE', true)).toEqual({ severity: 'waiting', note: 'reads slowly' });
    expect(framework('DISCONNECTED').severity).toBe('bad');
  });

  it('keep the released notes that scripts and filters select on', () => {
    const agent = (state: api.Agent_State, more: Partial<api.Agent> = {}) =>
      assessAgentHealth({ agent_id: { value: 'a' }, state, ...more }).note;
    expect(agent('DISCONNECTED')).toBe('link lost');
    expect(agent('UNREACHABLE')).toBe('silent');
    expect(agent('RECOVERED')).toBe('not back');
    expect(agent('ACTIVE', { full: 'the disk is full' })).toBe('no room');
    expect(assessFrameworkHealth({ framework_id: { value: 'f' }, state: 'RECOVERED' }).note).toBe('not back');
  });

  it('treat the disconnected framework of a detached task launch as normal', () => {
    const left = (state: api.Framework_State, detached: boolean) =>
      assessFrameworkHealth({ framework_id: { value: 'f' }, state, detached });
    expect(left('DISCONNECTED', true)).toEqual({ severity: 'normal', note: '' });
    expect(left('DISCONNECTED', false).severity).toBe('bad');
    // A new leader recovers the framework from its agents.
    expect(left('RECOVERED', true)).toEqual({ severity: 'normal', note: '' });
    expect(left('RECOVERED', false).severity).toBe('waiting');
  });
});

describe('assessOfferHealth', () => {
  const offer = (timeout: number | undefined): api.Offer => ({
    offer_id: { value: 'o' },
    framework_id: { value: 'f' },
    agent_id: { value: 'a' },
    role: '*',
    made_at: NOW,
    expires_at: timeout === undefined ? undefined : NOW + timeout,
  });

  it.each([
    [undefined, 60],
    [600, 60],
    [80, 40],
    [10, 30],
  ])('flags an offer with a timeout of %s s as held after %d s', (timeout, held) => {
    expect(assessOfferHealth(offer(timeout), NOW + held - 1)).toEqual({
      severity: 'normal',
      note: '',
      dueAt: NOW + held,
    });
    expect(assessOfferHealth(offer(timeout), NOW + held)).toEqual({ severity: 'bad', note: 'held', dueAt: undefined });
  });
});

describe('assessRoleHealth', () => {
  const role = (more: Partial<api.Role>): api.Role => ({ name: 'web', frameworks: 1, fair_share: 0.5, ...more });

  it('a role is below its guarantee if it has demand and its allocation plus offers fall short', () => {
    const guarantee = { cpus: 10 };
    expect(isBelowGuarantee(role({ guarantee, allocated: { cpus: 9 } }))).toBe(true);
    expect(isBelowGuarantee(role({ guarantee, allocated: { cpus: 9 }, offered: { cpus: 1 } }))).toBe(false);
    expect(isBelowGuarantee(role({ guarantee, allocated: { cpus: 9 }, fair_share: 0 }))).toBe(false);
    expect(isBelowGuarantee(role({ guarantee, fair_share: undefined }))).toBe(false);
    // Only its child roles have frameworks.
    expect(isBelowGuarantee(role({ guarantee, frameworks: 0 }))).toBe(true);
    expect(isBelowGuarantee(role({}))).toBe(false);
  });

  it('a role is starved after 60 s below its guarantee', () => {
    expect(assessRoleHealth(role({}), NOW - 59, NOW)).toEqual({
      severity: 'waiting',
      note: 'below guarantee',
      dueAt: NOW + 1,
    });
    expect(assessRoleHealth(role({}), NOW - 60, NOW)).toEqual({ severity: 'bad', note: 'starved', dueAt: undefined });
  });

  it('a role is flagged when it is near or over its limit', () => {
    const limit = { cpus: 100, mem_mb: 1000 };
    const note = (allocated: api.Amounts) => assessRoleHealth(role({ limit, allocated }), undefined, NOW).note;
    expect(note({ cpus: 84 })).toBe('');
    expect(note({ cpus: 85 })).toBe('near limit');
    expect(note({ cpus: 1, mem_mb: 1001 })).toBe('over limit');
  });
});
