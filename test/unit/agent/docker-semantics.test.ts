/** Tests of tasks with Docker semantics: their container spec, the image's health check, and status notices. */
import { describe, expect, it } from 'vitest';
import { toCheckpointTaskImage } from '../../../src/daemon/agent/images/image-report.js';
import { containerSpec } from '../../../src/daemon/agent/shell/container-spec.js';
import { parseImageConfig, parseImageDockerSettings } from '../../../src/runtime/provision/image-config.js';
import { effectiveTask } from '../../../src/runtime/validation/effective-task.js';
import { findTaskRejection } from '../../../src/runtime/validation/task-rejection.js';
import { dockerSemanticsLabels } from '../../../src/wire/docker-semantics.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { parseNoticeLabels } from '../../../src/wire/task-notices.js';
import { CoreHarness, containerCheckpoint, frameworkInfo, runTasks, taskInfo } from './core-harness.js';

const CONTAINER: mesos.ContainerInfo = { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: 'web' } } } };
const rejectionOf = (task: mesos.TaskInfo) =>
  findTaskRejection({ group: false, launch_executor: false }, effectiveTask(task, undefined));

function taskOf(flags: Readonly<Record<string, string>> = {}, more: Partial<mesos.TaskInfo> = {}): mesos.TaskInfo {
  const parameters = Object.entries(flags).map(([key, value]) => ({ key, value }));
  const labels = { labels: dockerSemanticsLabels({ parameters, usesImageHealthCheck: true }) };
  return taskInfo('t', { command: { shell: false }, container: CONTAINER, labels, ...more });
}

function specOf(task: mesos.TaskInfo, config: object) {
  const { runtime } = parseImageConfig(Buffer.from(JSON.stringify({ config })));
  const image = { name: 'web', digest: '', root: { layers: [] }, runtime };
  const request = { containerId: 'c', agentId: 'a', framework: frameworkInfo(), task };
  return containerSpec(request, { environment: {}, sandboxDir: '/s', volumes: [], switchUser: true, image });
}

describe('the container of a task with Docker semantics', () => {
  const IMAGE = { Cmd: ['C', 'c'], User: 'app', StopSignal: 'SIGQUIT' };

  it.each<[string[], Record<string, string>, string[], string[]]>([
    [[], {}, ['echo', 'hi'], ['echo', 'hi']],
    [['E'], {}, [], ['E', 'C', 'c']],
    [['E'], {}, ['x'], ['E', 'x']],
    [['E'], { entrypoint: 'other' }, [], ['other']],
    [['E'], { entrypoint: '' }, ['x'], ['x']],
  ])('with the ENTRYPOINT %j, the options %j and the arguments %j runs %j', (Entrypoint, flags, words, argv) => {
    const task = taskOf(flags, { command: { shell: false, arguments: words } });
    expect(specOf(task, { ...IMAGE, Entrypoint }).argv).toEqual(argv);
  });

  it('has the user and stop signal of the image, and starts in /', () => {
    expect(specOf(taskOf(), IMAGE)).toMatchObject({
      user: 'root',
      workingDir: '/',
      docker: { user: 'app', process: { mode: 'pid-1', stopSignal: 3 } },
    });
  });

  it('prefers its options to the image', () => {
    const flags = {
      user: '1:2',
      workdir: '/w',
      hostname: 'h',
      init: 'true',
      'stop-signal': 'INT',
      'shm-size': '1m',
      ulimit: 'nofile=5:6',
    };
    expect(specOf(taskOf(flags), IMAGE)).toMatchObject({
      workingDir: '/w',
      hostname: 'h',
      docker: {
        user: '1:2',
        process: { mode: 'under-init', stopSignal: 2 },
        shmSizeBytes: 1 << 20,
        rlimits: [{ resource: 7, soft: 5n, hard: 6n }],
      },
    });
  });

  it('stops a shell command with SIGTERM to all processes', () => {
    expect(specOf(taskOf({}, { command: { value: 'a; b' } }), IMAGE).docker?.process).toEqual({
      mode: 'shell',
      stopSignal: 15,
    });
  });

  it('keeps Mesos semantics without the labels', () => {
    const task = taskOf({}, { labels: undefined, command: { shell: false, arguments: ['x'] } });
    expect(specOf(task, IMAGE)).toMatchObject({ argv: ['C', 'x'], workingDir: undefined, docker: undefined });
  });
});

describe('Docker parameters', () => {
  it.each([
    ['cap-add', 'SYS_ADMIN', 'needs a Docker Engine'],
    ['cap-drop', 'NETRAW', 'unknown capability'],
    ['privileged', 'true', 'needs a Docker Engine'],
    ['workdir', 'srv', 'use an absolute path'],
    ['stop-signal', 'SIGNONE', 'is unknown'],
    ['stop-signal', '265', 'is unknown'],
    ['shm-size', 'much', 'is not a size'],
    ['ulimit', 'files=1', 'unknown resource limit'],
  ])('%s=%s is refused before the pull', (key, value, reason) => {
    expect(rejectionOf(taskOf({ [key]: value }))).toContain(reason);
  });

  it('pass dropped capabilities to the containerizer', () => {
    expect(specOf(taskOf({ 'cap-drop': 'cap_kill' }), { Cmd: ['C'] }).docker?.droppedCapabilities).toEqual(['KILL']);
  });

  it('are accepted without a Docker Engine if they are harmless', () => {
    expect(rejectionOf(taskOf({ label: 'team=shop', 'shm-size': '128m', 'log-opt': 'max-size=1m' }))).toBeUndefined();
  });

  it.each(['BRIDGE', 'HOST'] as const)('are accepted in the form of mesos-compose with the network %s', (network) => {
    const docker = { image: 'web', network, parameters: [{ key: 'cpu-shares', value: '0' }] };
    const task = taskInfo('t', { container: { type: 'DOCKER', docker, network_infos: [{ name: 'default' }] } });
    expect(rejectionOf(task)).toBeUndefined();
  });
});

describe('the HEALTHCHECK and VOLUME of an image', () => {
  const image = parseImageDockerSettings({
    Healthcheck: { Test: ['CMD-SHELL', 'probe'], Retries: 2 },
    Volumes: { '/data/db/': {}, '/database': {} },
  });

  it("are overridden by the task's own health check and volumes", () => {
    const container = { ...CONTAINER, volumes: [{ container_path: '/data', host_path: 'data', mode: 'RW' as const }] };
    const task = taskOf({}, { container, health_check: { type: 'TCP', tcp: { port: 80 } } });
    expect(toCheckpointTaskImage(task, image)).toEqual({ unbacked_volumes: ['/database'], bypassed_entrypoint: false });
    expect(toCheckpointTaskImage(taskOf({ 'no-healthcheck': 'true' }), image).health_check).toBeUndefined();
  });

  it('are reported, and the check runs also after a restart of the agent', () => {
    let agent = new CoreHarness();
    agent.frame(runTasks([taskOf()]));
    const containerId = agent.lastLaunch();
    agent.post({ kind: 'image-inspected', containerId, image: toCheckpointTaskImage(taskOf(), image) });
    agent.post({ kind: 'container-starting', checkpoint: containerCheckpoint(containerId) });
    agent.post({ kind: 'container-launched', containerId, pid: 100 });
    expect(parseNoticeLabels(agent.drain().at(-1)?.labels)).toMatchObject({
      usesImageHealthCheck: true,
      unbackedVolumes: ['/data/db', '/database'],
    });
    const checkAfter = (ms: number, exitCode: number) => {
      agent.advance(ms);
      expect(agent.take('check').map(({ check }) => check.task.health_check?.command?.arguments)).toEqual([
        ['/bin/sh', '-c', 'probe'],
      ]);
      agent.post({
        kind: 'check-ended',
        containerId,
        taskId: 't',
        check: 'health',
        result: { kind: 'exited', exitCode },
      });
      return agent.drain().map(({ healthy }) => healthy);
    };
    expect([checkAfter(1000, 1), checkAfter(5000, 0)]).toEqual([[], [true]]);
    agent = agent.restart({ containerStates: new Map([[containerId, { state: 'running', pid: 100 }]]) });
    expect([checkAfter(30_000, 1), checkAfter(30_000, 1)]).toEqual([[false], [false]]);
    expect(agent.take('terminate-container')).toHaveLength(1);
  });
});

describe('the terminal status of a killed task', () => {
  it.each([
    ['names the grace period that the task outlived', 2000, 2000, 2],
    ['has no notice if the task exited in time', 2000, 500, undefined],
    ['has no notice without a grace period', 0, 0, undefined],
  ])('%s', (_title, graceMs, exitsAfterMs, seconds) => {
    const first = new CoreHarness();
    const containerId = first.start('t');
    const termination = { containerId, waitStatus: 15, finishedAtMs: first.unixMs + exitsAfterMs };
    first.kill('t', graceMs);
    first.post({ kind: 'container-signalled', containerId });
    first.advance(graceMs);
    const status = first
      .restart({ containerStates: new Map([[containerId, { state: 'ended', termination }]]) })
      .drain()
      .at(-1);
    expect([status?.state, parseNoticeLabels(status?.labels).killedAfterGraceSeconds]).toEqual([
      'TASK_KILLED',
      seconds,
    ]);
  });
});
