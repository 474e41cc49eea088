/** The lifecycle of Docker containers, including restarts of the agent, the Docker daemon and the machine. */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/system/clock.js';
import { randomUuid } from '../../../src/base/system/random.js';
import type { ContainerSpec, ContainerTermination, ContainerToRecover } from '../../../src/runtime/containerizer.js';
import { DockerContainerizer } from '../../../src/runtime/docker/docker-containerizer.js';
import { DockerEngineClient } from '../../../src/runtime/docker/engine/engine-client.js';
import { saveInitProcess } from '../../../src/runtime/docker/init-process.js';
import { readProcessStat } from '../../../src/runtime/process/process-tree.js';
import { FakeEngine } from '../../harness/fake-engine.js';
import { silentLogger, until } from '../http/fixture.js';

const MB = 1024 * 1024;
const SIGTERM = 15;
const BOOT_ID = 'this boot';
const begin = () => Promise.resolve();

let dir: string;
let engine: FakeEngine;
let agent: Agent;
/** All agents of the current test. One that it has abandoned, as in a crash, would reconnect to Docker forever. */
const agents: Agent[] = [];

/** Stands in for one agent process: owns a containerizer and records container terminations. */
class Agent {
  readonly ends: ContainerTermination[] = [];
  readonly containers: DockerContainerizer;
  usesVolumeLinks = false;

  constructor(timeouts = { responseMs: 600_000, pullMs: 600_000 }) {
    this.containers = new DockerContainerizer({
      engine: new DockerEngineClient({ socket: engine.socketPath }, timeouts),
      agentDir: dir,
      recordDir: join(dir, 'records'),
      enableCfs: false,
      pidsLimit: 100,
      usesVolumeLinks: () => this.usesVolumeLinks,
      maxLogSizeBytes: 1_000_000,
      maxLogFiles: 1,
      events: { onTerminated: (termination) => void this.ends.push(termination) },
      clock: systemClock,
      bootId: BOOT_ID,
      logger: silentLogger,
    });
    agents.push(this);
  }

  launch(command: string, more: Partial<ContainerSpec> = {}, starting = begin) {
    return this.containers.launch(specOf(command, more), starting);
  }

  async end(containerId: string): Promise<ContainerTermination> {
    await until('the container has terminated', () => this.ends.some((end) => end.containerId === containerId));
    return this.ends.find((end) => end.containerId === containerId) as ContainerTermination;
  }
}

function specOf(command: string, more: Partial<ContainerSpec> = {}): ContainerSpec {
  const containerId = randomUuid();
  const sandboxDir = join(dir, containerId);
  mkdirSync(sandboxDir);
  return {
    containerId,
    program: '/bin/sh',
    argv: ['-c', command],
    environment: {},
    sandboxDir,
    requests: { cpus: 1, memMb: 64, diskMb: 0 },
    limits: {},
    containerInfo: { type: 'DOCKER', docker: { image: 'test' } },
    ...more,
  };
}

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'mesoctl-docker-'));
  mkdirSync(join(dir, 'records'));
  engine = await FakeEngine.start(join(dir, 'engine.sock'));
  agent = new Agent();
});

afterEach(async () => {
  await Promise.all(agents.splice(0).map(({ containers }) => containers.close()));
  await engine.stop();
  // A container that a test took away from the engine can still write its exit record.
  await rm(dir, { recursive: true, maxRetries: 5 });
});

/** Launches a shell and waits until it has set its trap, because an earlier signal would kill it. */
async function launchWithTrap(trap: string, more: Partial<ContainerSpec> = {}) {
  const marker = join(dir, `trapped-${randomUuid()}`);
  const launched = await agent.launch(`trap ${trap}; : >${marker}; while :; do sleep 0.05; done`, more);
  await until('the trap is set', () => existsSync(marker));
  return launched;
}

/** Saves the container's init process, as the agent does for a process that is in its container's cgroup. */
async function noteProcess(containerId: string): Promise<void> {
  const pid = engine.containers[0]?.program?.pid ?? 0;
  const startTicks = (await readProcessStat(pid))?.startTicks ?? 0;
  await saveInitProcess(join(dir, 'records', `${containerId}.process`), { pid, startTicks, bootId: BOOT_ID });
}

/** Restarts the agent and returns the recovered state of each container. */
async function recover(...known: readonly ContainerToRecover[]) {
  await agent.containers.close();
  agent = new Agent();
  const found = await agent.containers.recover(known);
  return found.map(({ state }) => state);
}

describe('a Docker container', () => {
  it.each([
    ['closes volumes/roles to other users', false, 0o700],
    ['leaves volumes/roles open for tasks that use symlinks', true, 0o755],
  ])('with Docker semantics %s', async (_, usesVolumeLinks, mode) => {
    const roles = join(dir, 'volumes/roles');
    const source = join(roles, 'db/data');
    mkdirSync(source, { recursive: true });
    chmodSync(roles, 0o755);
    agent.usesVolumeLinks = usesVolumeLinks;
    // The Docker containerizer only checks that `docker` is set.
    const docker = {} as ContainerSpec['docker'];
    const spec = specOf('true', { docker, volumes: [{ source, containerPath: 'data', readOnly: false }] });
    await agent.containers.launch(spec, begin);
    await agent.end(spec.containerId);
    expect(statSync(roles).mode & 0o777).toBe(mode);
  });

  it('runs, writes into its sandbox, and leaves nothing behind', async () => {
    const spec = specOf('echo out; echo err >&2; exit 3');
    const { checkpoint, description, networks } = await agent.containers.launch(spec, begin);
    expect(checkpoint).toMatchObject({ containerizer: 'docker', sandboxDir: spec.sandboxDir });
    expect(JSON.parse(String(description))).toMatchObject([{ Name: `/mesos-${spec.containerId}` }]);
    expect(networks).toBeUndefined();
    expect(await agent.end(spec.containerId)).toMatchObject({ waitStatus: 3 << 8 });
    expect(readFileSync(join(spec.sandboxDir, 'stdout'), 'utf8')).toBe('out\n');
    expect(readFileSync(join(spec.sandboxDir, 'stderr'), 'utf8')).toBe('err\n');
    await until('the container is removed', () => engine.containers.length === 0);
    expect(agent.containers.has(spec.containerId)).toBe(false);
  });

  it('is created but not started until the agent has checkpointed it', async () => {
    let isRunning: boolean | undefined;
    await agent.launch('sleep 60', {}, async () => {
      isRunning = engine.containers[0]?.isRunning;
    });
    expect([isRunning, engine.containers[0]?.isRunning]).toEqual([false, true]);
  });

  it('is removed if its launch fails, and the error gives the cause', async () => {
    const docker = { image: 'missing' };
    await expect(agent.launch('true', { containerInfo: { type: 'DOCKER', docker } })).rejects.toThrow('No such image');
    await expect(agent.launch('true', { program: '/no/such' })).rejects.toThrow('OCI runtime create failed');
    const failure = () => Promise.reject(new Error('the disk is full'));
    await expect(agent.launch('true', {}, failure)).rejects.toThrow('the disk is full');
    await until('the container is removed', () => engine.containers.length === 0);
  });

  it('fails to launch if Docker cannot enforce a requested limit', async () => {
    engine.info = { MemoryLimit: false, CpuCfsQuota: true };
    await agent.launch('true', { limits: { cpus: 1 } });
    await expect(agent.launch('true', { limits: { cpus: 1, memMb: 64 } })).rejects.toThrow('limits.mem: ');
  });

  it('is resized while it runs, to no less memory than it uses', async () => {
    const { containerId } = await agent.launch('sleep 60');
    const limit = () => Number(engine.containers[0]?.config.HostConfig.Memory) / MB;
    const resize = (memMb: number) =>
      agent.containers.resize(containerId, { size: { requests: { cpus: 2, memMb, diskMb: 0 }, limits: {} } });
    await resize(128);
    expect([limit(), engine.containers[0]?.config.HostConfig.CpuShares]).toEqual([128, 2048]);
    engine.stats = { memory_stats: { usage: 90 * MB, stats: { inactive_file: 10 * MB } } };
    await expect(resize(64)).rejects.toMatchObject({
      code: 'REFUSED',
      message: 'current memory usage (80.0 MB) exceeds the new limit (64.0 MB)',
    });
    expect(limit()).toBe(128);
    await resize(96);
    expect(limit()).toBe(96);
    await expect(agent.containers.resize(randomUuid(), { size: specOf('true') })).rejects.toMatchObject({
      code: 'NOT_FOUND',
    });
  });

  it('receives SIGTERM when signalled and SIGKILL when destroyed', async () => {
    const polite = await launchWithTrap('"exit 7" TERM');
    const stubborn = await launchWithTrap('"" TERM');
    for (const { containerId } of [polite, stubborn]) await agent.containers.signal(containerId, SIGTERM);
    expect(await agent.end(polite.containerId)).toMatchObject({ waitStatus: 7 << 8 });
    await agent.containers.destroy(stubborn.containerId);
    expect(await agent.end(stubborn.containerId)).toMatchObject({ waitStatus: 9 });
  });

  it('receives its configured stop signal instead of SIGTERM', async () => {
    const parameters = [{ key: 'stop-signal', value: 'SIGUSR1' }];
    const containerInfo = { type: 'DOCKER', docker: { image: 'test', parameters } } as const;
    const { containerId } = await launchWithTrap('"exit 8" USR1', { containerInfo });
    await agent.containers.signal(containerId, SIGTERM);
    expect(await agent.end(containerId)).toMatchObject({ waitStatus: 8 << 8 });
  });

  it('is killed and removed even after being renamed', async () => {
    const { containerId } = await agent.launch('sleep 60');
    Object.assign(engine.containers[0] ?? {}, { name: 'renamed' });
    await agent.containers.destroy(containerId);
    expect(await agent.end(containerId)).toMatchObject({ waitStatus: 9 });
    await until('the container is removed', () => engine.containers.length === 0);
  });

  it('runs an exec process whose output directory cannot be created', async () => {
    const { containerId: joins } = await agent.launch('sleep 60');
    writeFileSync(join(dir, 'file'), '');
    const program = {
      ...specOf('echo lost; exit 3'),
      joins,
      argv: ['sh', '-c', 'echo lost; exit 3'],
      program: undefined,
    };
    await agent.containers.launch({ ...program, sandboxDir: join(dir, 'file/below') }, begin);
    expect(await agent.end(program.containerId)).toMatchObject({ waitStatus: 3 << 8 });
  });

  it('does not start if it is destroyed during launch', async () => {
    const spec = specOf('sleep 60');
    const launched = agent.containers.launch(spec, () => agent.containers.destroy(spec.containerId));
    await expect(launched).rejects.toThrow('destroyed while it was being started');
    await until('the container is removed', () => engine.containers.length === 0);
    expect(agent.ends).toEqual([]);
  });
});

describe('Docker recovery after an agent restart', () => {
  it('recovers a running container and reports its later exit', async () => {
    const { checkpoint, containerId } = await agent.launch('read line < /dev/null; sleep 0.5; exit 4');
    expect(await recover(checkpoint)).toEqual(['running']);
    expect(await agent.end(containerId)).toMatchObject({ waitStatus: 4 << 8 });
  });

  it('reports the status and output of a container that exited while the agent was down', async () => {
    const { checkpoint, containerId } = await agent.launch('sleep 0.3; echo late; exit 5');
    await agent.containers.close();
    await until('the container has terminated', () => engine.containers[0]?.isRunning === false);
    await recover(checkpoint);
    expect(await agent.end(containerId)).toMatchObject({ waitStatus: 5 << 8 });
    expect(readFileSync(join(checkpoint.sandboxDir, 'stdout'), 'utf8')).toBe('late\n');
  });

  it('reports a container that never started as terminated, without a wait status', async () => {
    const spec = specOf('true');
    let known: ContainerToRecover | undefined;
    const launched = agent.containers.launch(spec, (checkpoint) => {
      known = checkpoint;
      return new Promise(() => undefined);
    });
    launched.catch(() => undefined);
    await until('its beginning', () => known !== undefined);
    // The first restarted agent may crash before it checkpoints the result.
    for (const _each of ['first', 'second']) {
      agent = new Agent();
      const [found] = await agent.containers.recover([known as ContainerToRecover]);
      expect(found).toMatchObject({ state: 'ended', termination: { finishedAtMs: expect.any(Number) } });
      expect(found).not.toHaveProperty('termination.waitStatus');
      await agent.containers.close();
    }
    await recover();
    await until('the container is removed', () => engine.containers.length === 0);
  });

  it('reports a container that never started once Docker responds again', async () => {
    const known = await new Promise<ContainerToRecover>((resolve) => {
      const stall = (checkpoint: ContainerToRecover) => new Promise<void>(() => resolve(checkpoint));
      agent.containers.launch(specOf('true'), stall).catch(() => undefined);
    });
    await engine.die();
    agent = new Agent();
    expect(await agent.containers.recover([known])).toMatchObject([{ state: 'running' }]);
    await engine.listen();
    expect(await agent.end(known.containerId)).not.toHaveProperty('waitStatus');
  });

  it('removes orphaned containers but keeps those of other agents', async () => {
    await agent.launch('sleep 60');
    const Labels = { 'mesoctl.agent': '/another' };
    const other = { Image: 'test', Cmd: ['sleep', '60'], Labels, HostConfig: { NetworkMode: 'host' } };
    await new DockerEngineClient({ socket: engine.socketPath }).create('other', other);
    expect(await recover()).toEqual([]);
    await until('the container is removed', () => engine.containers.length === 1);
    expect(engine.containers[0]?.name).toBe('other');
    expect(readdirSync(join(dir, 'records')).filter((name) => name.includes('-'))).toEqual([]);
  });

  it('recovers a container that has link aliases', async () => {
    const { checkpoint, containerId } = await agent.launch('sleep 60');
    const HostConfig = { NetworkMode: 'bridge', Links: [`mesos-${containerId}:db`] };
    await new DockerEngineClient({ socket: engine.socketPath }).create('a', { Image: 'test', HostConfig });
    await agent.launch('sleep 60');
    expect(await recover(checkpoint)).toEqual(['running']);
    // The orphaned container is removed.
    await until('the container is removed', () => engine.containers.length === 2);
    expect(engine.containers.map(({ name }) => name)).toEqual([`mesos-${containerId}`, 'a']);
  });

  it('reports an externally removed container as terminated with unknown status', async () => {
    const { checkpoint, containerId } = await agent.launch('sleep 60');
    await agent.containers.close();
    await new DockerEngineClient({ socket: engine.socketPath }).remove(`mesos-${containerId}`);
    agent = new Agent();
    expect(await agent.containers.recover([checkpoint])).toEqual([
      { containerId, state: 'ended', termination: { containerId } },
    ]);
  });
});

describe('Docker recovery after a reboot', () => {
  it('reports a container from the previous boot as terminated with unknown status', async () => {
    const { checkpoint, containerId } = await agent.launch('sleep 60');
    // Write the record by hand, because the fake Docker daemon does not put processes into container cgroups.
    const process = { pid: 1, startTicks: 1, bootId: 'an earlier boot' };
    await saveInitProcess(join(dir, 'records', `${containerId}.process`), process);
    await agent.containers.close();
    await engine.stop();
    await engine.listen();
    agent = new Agent();
    const fates = await agent.containers.recover([checkpoint]);
    expect(fates).toEqual([{ containerId, state: 'ended', termination: { containerId } }]);
    await recover();
    await until('the container is removed', () => engine.containers.length === 0);
  });
});

describe('a Docker daemon outage', () => {
  it('does not mark a running container as terminated', async () => {
    const { containerId } = await agent.launch('sleep 1; exit 6');
    await engine.die();
    expect(agent.containers.has(containerId)).toBe(true);
    await engine.listen();
    expect(await agent.end(containerId)).toMatchObject({ waitStatus: 6 << 8 });
  });

  it('causes no listener leak warning with many containers', async () => {
    const warnings: Error[] = [];
    const note = (warning: Error) => void warnings.push(warning);
    process.on('warning', note);
    await Promise.all(Array.from({ length: 12 }, () => agent.launch('sleep 60')));
    await engine.die();
    await delay(300);
    process.off('warning', note);
    expect(warnings).toEqual([]);
    await engine.listen();
  });

  it('lets the agent recover and report container exits later', async () => {
    const { checkpoint, containerId } = await agent.launch('sleep 60');
    await engine.stop();
    expect(await recover(checkpoint)).toEqual(['running']);
    await engine.listen();
    expect(await agent.end(containerId)).toMatchObject({ waitStatus: 137 << 8 });
  });

  it('lets the agent recover and learn container pids later', async () => {
    const { checkpoint, containerId } = await agent.launch('sleep 60');
    await engine.die();
    expect(await recover(checkpoint)).toEqual(['running']);
    const pid = async () => (await agent.containers.status(containerId))?.executor_pid;
    expect(await pid()).toBeUndefined();
    await engine.listen();
    await expect.poll(pid).toBe(engine.containers[0]?.program?.pid);
  });

  it('does not prevent killing a container while the daemon hangs', async () => {
    const { checkpoint, containerId } = await agent.launch('sleep 60');
    await noteProcess(containerId);
    await agent.containers.close();
    agent = new Agent({ responseMs: 1_000, pullMs: 1_000 });
    await agent.containers.recover([checkpoint]);
    engine.misbehave = () => 'hang';
    await agent.containers.destroy(containerId);
    expect(await agent.end(containerId)).toMatchObject({ waitStatus: 9 });
  });

  it('does not block agent recovery while the daemon hangs', async () => {
    const { checkpoint, containerId } = await agent.launch('sleep 60');
    await agent.containers.close();
    engine.misbehave = () => 'hang';
    agent = new Agent();
    expect(await agent.containers.recover([checkpoint])).toMatchObject([{ containerId, state: 'running' }]);
  });

  it('does not prevent delivery of the stop signal', async () => {
    const { checkpoint, containerId } = await launchWithTrap('"exit 7" USR1', {
      containerInfo: { type: 'DOCKER', docker: { image: 'test', parameters: [{ key: 'stop-signal', value: 'USR1' }] } },
    });
    await noteProcess(containerId);
    await recover(checkpoint);
    await engine.die();
    await agent.containers.signal(containerId, SIGTERM);
    await until('the container has terminated', () => engine.containers[0]?.isRunning === false);
    await engine.listen();
    expect(await agent.end(containerId)).toMatchObject({ waitStatus: 7 << 8 });
  });

  it('leaves a container that the new daemon does not know running and killable', async () => {
    const { checkpoint, containerId } = await agent.launch('sleep 60');
    await noteProcess(containerId);
    const [container] = engine.containers.splice(0);
    expect(await recover(checkpoint)).toEqual(['running']);
    expect(agent.ends).toEqual([]);
    await agent.containers.destroy(containerId);
    await until('the container has terminated', () => container?.isRunning === false);
    await agent.end(containerId);
  });

  it('does not block usage requests', async () => {
    const patient = new Agent();
    const { containerId } = await patient.launch('sleep 60');
    engine.misbehave = () => 'hang';
    expect(await patient.containers.usage(containerId)).toMatchObject({ timestamp: expect.any(Number) });
    await patient.containers.close();
  });

  it('fails a launch with an error that names the cause', async () => {
    await engine.die();
    await expect(agent.launch('true')).rejects.toThrow('cannot reach the Docker daemon at');
  });
});
