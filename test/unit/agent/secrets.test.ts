/** The lifetime of secret values on an agent: in launches and checks, across restarts, and until the container exits. */
import { existsSync, mkdtempSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { validateLaunchCall } from '../../../src/daemon/agent/containers/launch-spec.js';
import { SecretValueStore } from '../../../src/daemon/agent/shell/secret-value-store.js';
import { commandEnvironment } from '../../../src/daemon/agent/shell/task-environment.js';
import { SecretDirectory } from '../../../src/runtime/state/secret-directory.js';
import { findUnsupportedExecField } from '../../../src/runtime/validation/support.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { commandWithSecrets, secretReference, secretVolume } from '../../harness/secret-messages.js';
import { silentLogger } from '../http/fixture.js';
import { CoreHarness, FRAMEWORK_ID, runTasks, taskInfo } from './core-harness.js';

const DB = { reference: { name: 'db' }, value: Buffer.from('xyzzy') };
const USER = { reference: { name: 'db', key: 'user' }, value: Buffer.from('ann') };
const secrets = [DB, USER];
const command = commandWithSecrets('true', { PW: secretReference('db') });
const userCommand = commandWithSecrets('true', { USER: secretReference('db', 'user') });
const ids = { executor_id: { value: 'e' }, framework_id: { value: FRAMEWORK_ID } };
const BUILT_IN: mesos.ExecutorInfo = { ...ids, type: 'DEFAULT' };
const CUSTOM: mesos.ExecutorInfo = { ...ids, command };

function launchedEnvironment({ launches: [launch] }: CoreHarness) {
  return commandEnvironment((launch?.executor ?? launch?.task)?.command);
}

describe.each([
  ['a command task', runTasks([taskInfo('t', { command })], { secrets })],
  [
    'a task in a group',
    runTasks([taskInfo('t', { command, executor: BUILT_IN })], {
      secrets,
      executor: BUILT_IN,
      group: true,
      launch_executor: true,
    }),
  ],
  [
    'a custom executor',
    runTasks([taskInfo('t', { command: undefined, executor: CUSTOM })], {
      secrets,
      executor: CUSTOM,
      launch_executor: true,
    }),
  ],
])('the secret values of %s', (_kind, frame) => {
  function launching(): CoreHarness {
    const agent = new CoreHarness();
    agent.frame(frame);
    return agent;
  }

  test('reach the launch, but neither the checkpoint nor the master', () => {
    const agent = launching();
    expect(launchedEnvironment(agent)).toEqual({ PW: 'xyzzy' });
    expect([...agent.secrets]).toEqual([[agent.lastLaunch(), [DB]]]);
    agent.join(2);
    const others = agent.effects.filter(({ kind }) => kind !== 'launch' && kind !== 'store-secrets');
    expect(inspect(others, { depth: null })).not.toContain(inspect(DB.value));
  });

  test('move to the new container when restarts interrupt the launch', () => {
    const agent = launching().restart().restart({ seed: 3 });
    expect(launchedEnvironment(agent)).toEqual({ PW: 'xyzzy' });
    expect([...agent.secrets.keys()]).toEqual([agent.lastLaunch()]);
  });

  test('are required for a relaunch, so the task is dropped if they are lost', () => {
    const agent = launching().restart({ secrets: new Map() });
    expect(agent.launches).toEqual([]);
    expect(agent.drain()).toMatchObject([{ state: 'TASK_DROPPED', reason: 'REASON_AGENT_RESTARTED' }]);
  });

  test('are not needed after a reboot, which terminates the task', () => {
    const agent = launching().restart({ secrets: new Map(), bootId: 'boot-2' });
    expect(agent.launches).toEqual([]);
    expect(agent.drain()).toMatchObject([{ state: 'TASK_FAILED', message: expect.stringContaining('rebooted') }]);
  });

  test('are removed when the launch fails', () => {
    const agent = launching();
    agent.post({ kind: 'container-launch-failed', containerId: agent.lastLaunch(), message: 'no image' });
    expect(agent.secrets.size).toBe(0);
  });

  test('are removed when the container exits, also if the agent crashes before the removal', () => {
    const agent = launching();
    const stored = new Map([...agent.secrets, ['unknown', secrets]]);
    agent.terminate(agent.lastLaunch(), { waitStatus: 0 });
    expect(agent.secrets.size).toBe(0);
    expect(agent.restart({ secrets: stored }).secrets.size).toBe(0);
  });

  test('are removed when the container has exited while the agent was down', () => {
    const agent = launching();
    const containerId = agent.lastLaunch();
    const state = { state: 'ended', termination: { containerId, waitStatus: 0 } } as const;
    expect(agent.restart({ containerStates: new Map([[containerId, state]]) }).secrets.size).toBe(0);
  });
});

test('a check gets its own secrets and those of its task after a restart', () => {
  const agent = new CoreHarness();
  const health_check = { type: 'COMMAND', command: userCommand, delay_seconds: 0 } as const;
  const containerId = agent.start('t', { command, health_check }, { secrets });
  agent.drain();
  const next = agent.restart({ containerStates: new Map([[containerId, { state: 'running', pid: 100 }]]) });
  next.advance(10_000);
  const task = next.take('check')[0]?.check.task;
  expect([task?.command, task?.health_check?.command].map(commandEnvironment)).toEqual([
    { PW: 'xyzzy' },
    { USER: 'ann' },
  ]);
});

test('no values are stored for a task that is rejected or lacks its reservation', () => {
  const agent = new CoreHarness();
  const resources: mesos.Resource[] = [
    { name: 'cpus', type: 'SCALAR', scalar: { value: 1 }, reservations: [{ type: 'DYNAMIC', role: 'web' }] },
  ];
  agent.frame(runTasks([taskInfo('a', { command, limits: { gpus: { value: 1 } } })], { secrets }));
  agent.frame(runTasks([taskInfo('b', { command, resources })], { secrets }));
  expect(agent.drain()).toMatchObject([{ state: 'TASK_FAILED' }, { state: 'TASK_DROPPED' }]);
  expect(agent.secrets.size).toBe(0);
});

test('a task fails if the master sent no value for a reference', () => {
  const agent = new CoreHarness();
  agent.frame(runTasks([taskInfo('t', { command })]));
  const message = expect.stringContaining('no value for command.environment.variables.secret.reference (db)');
  expect(agent.drain()).toMatchObject([{ state: 'TASK_FAILED', reason: 'REASON_CONTAINER_LAUNCH_FAILED', message }]);
});

test('a variable whose value is lost is unset instead of empty', () => {
  expect(commandEnvironment(command)).toEqual({});
});

test("containers and sessions of the agent's API refuse references", () => {
  const container_id = { value: 'c' };
  const container: mesos.ContainerInfo = {
    type: 'DOCKER',
    docker: { image: 'i' },
    volumes: [secretVolume('f', secretReference('db'))],
  };
  expect(validateLaunchCall({ container_id, command })?.message).toContain('secret.reference (db)');
  expect(validateLaunchCall({ container_id, command: { value: 'true' }, container })?.message).toContain(
    'secret.reference (db)',
  );
  expect(findUnsupportedExecField(command, undefined)).toContain('secret.reference (db)');
});

test('the value store returns private files to the next process, and tolerates a truncated one', (context) => {
  const runtimeDir = mkdtempSync(join(tmpdir(), 'mesoctl-values-'));
  const directory = new SecretDirectory(runtimeDir, 'values');
  onTestFinished(() => {
    directory.clear();
    rmSync(runtimeDir, { recursive: true });
  });
  context.skip(!directory.isInMemory, 'this machine has no tmpfs');
  const store = new SecretValueStore(directory, silentLogger);
  for (const id of ['a', 'b']) store.store(id, secrets);
  truncateSync(join(directory.path, 'b'), 20);
  expect(statSync(directory.path).mode & 0o777).toBe(0o700);
  expect(Object.fromEntries(new SecretValueStore(directory, silentLogger).load() ?? [])).toEqual({ a: secrets, b: [] });
  for (const id of ['a', 'b']) store.remove(id);
  expect(existsSync(directory.path)).toBe(false);
});
