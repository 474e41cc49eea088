/** A container that joins another one, to run an exec process or a check next to the task. */
import { randomUUID } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { totalMemoryLimitMb } from '../../../src/runtime/cgroups/total-memory-limit.js';
import type { ContainerProcess } from '../../../src/runtime/containerizer.js';
import { ACCOUNTING, Agent, findProcesses, NAMESPACES, until } from './fixture.js';

const ALL = [...ACCOUNTING, ...NAMESPACES, 'namespaces/cgroup'];
const VARIANTS = [
  { name: 'all namespaces', isolation: ALL },
  { name: 'a user namespace', isolation: [...ALL, 'namespaces/user'] },
  { name: 'a cgroup only', isolation: [...ACCOUNTING] },
  { name: 'no cgroup', isolation: [...ACCOUNTING, ...NAMESPACES], cgroupMount: null },
];
const NAMESPACE_IDS = 'for one in mnt pid ipc uts net user cgroup; do readlink /proc/self/ns/$one; done';

describe.each(VARIANTS)('a container with $name', ({ cgroupMount, isolation }) => {
  let agent: Agent;
  let task: ContainerProcess;
  beforeEach(async () => {
    agent = await Agent.open({ cgroupMount, isolation });
    task = await agent.shell(`${NAMESPACE_IDS}; echo ready; while [ ! -e stop ]; do sleep 0.01; done`);
    await agent.printed(task, 'ready');
  });
  afterEach(() => agent.dispose());

  it('shares its namespaces and working directory with an exec process, and outlives it', async () => {
    const joined = await agent.run(`${NAMESPACE_IDS}; echo ready; pwd >&2; exit 3`, { joins: task.containerId });
    expect(joined.termination.waitStatus).toBe(3 << 8);
    expect(joined.stdout).toBe(agent.log(task, 'stdout'));
    expect(joined.stderr).toBe(`${task.checkpoint.sandboxDir}\n`);
    expect(agent.ends.has(task.containerId)).toBe(false);
    expect(agent.cgroups()).toEqual(cgroupMount === null ? [] : [task.containerId]);
  });

  it('kills its exec processes when it exits', async () => {
    const mark = `300.${Math.floor(Math.random() * 1e9)}`;
    const joined = await agent.shell(`sleep ${mark} & setsid sleep ${mark} & wait`, { joins: task.containerId });
    await until('both processes are running', () => findProcesses(`sleep\0${mark}`).length === 2);
    writeFileSync(join(task.checkpoint.sandboxDir, 'stop'), '');
    expect((await agent.ended(task.containerId)).waitStatus).toBe(0);
    expect((await agent.ended(joined.containerId)).waitStatus).toBe(9);
    expect(findProcesses(mark)).toEqual([]);
  });

  it('keeps no descendants of an exec process that was destroyed or has exited', async () => {
    const mark = `300.${Math.floor(Math.random() * 1e9)}`;
    const destroyed = await agent.shell(`setsid sleep ${mark} & sleep ${mark}`, { joins: task.containerId });
    await until('both processes are running', () => findProcesses(`sleep\0${mark}`).length === 2);
    await agent.containerizer.destroy(destroyed.containerId);
    await agent.ended(destroyed.containerId);
    expect(findProcesses(mark)).toEqual([]);
    await agent.run(`setsid sleep ${mark} & exit 0`, { joins: task.containerId });
    expect(findProcesses(mark)).toEqual([]);
    expect(agent.ends.has(task.containerId)).toBe(false);
  });

  it('lets an exec process clean up after SIGTERM', async () => {
    const joined = await agent.shell('trap "echo bye; exit 4" TERM; echo ready; while :; do sleep 0.01; done', {
      joins: task.containerId,
    });
    await agent.printed(joined, 'ready');
    await agent.containerizer.signal(joined.containerId, 15);
    expect((await agent.ended(joined.containerId)).waitStatus).toBe(4 << 8);
    expect(agent.log(joined, 'stdout')).toContain('bye');
  });

  it('survives an agent restart, which kills its exec processes', async () => {
    const mark = `300.${Math.floor(Math.random() * 1e9)}`;
    await agent.containerizer.launch(agent.spec(['sleep', mark], { joins: task.containerId }), () => Promise.resolve());
    await until('the process is running', () => findProcesses(`sleep\0${mark}`).length === 1);
    await agent.containerizer.close();
    await agent.reopen({ cgroupMount, isolation });
    expect(await agent.containerizer.recover([task.checkpoint])).toMatchObject([{ state: 'running' }]);
    expect(findProcesses(mark)).toEqual([]);
    const joined = await agent.run('pwd', { joins: task.containerId });
    expect(joined.stdout).toBe(`${task.checkpoint.sandboxDir}\n`);
  });

  it('cannot be joined once it is gone', async () => {
    await expect(agent.shell('true', { joins: randomUUID() })).rejects.toThrow('is not running');
    await agent.containerizer.destroy(task.containerId);
    await agent.ended(task.containerId);
    await expect(agent.shell('true', { joins: task.containerId })).rejects.toThrow('is not running');
    expect(existsSync(task.checkpoint.sandboxDir)).toBe(true);
  });
});

it.each([
  [32, '0'],
  [64, String(1000 - Math.ceil((1000 * 32) / totalMemoryLimitMb()))],
])("a team's task with 32 MB and a limit of %i, and its exec process, have the OOM score %s", async (memMb, score) => {
  const agent = await Agent.open();
  onTestFinished(() => agent.dispose());
  const [show, user] = ['cat /proc/self/oom_score_adj', 'nobody'];
  const team = { name: 'shop', policy: { host_user: user } };
  const task = await agent.shell(`${show}; echo ready; exec sleep 600`, { team, user, limits: { memMb } });
  await agent.printed(task, 'ready');
  const joined = await agent.run(show, { joins: task.containerId, user });
  expect([agent.log(task, 'stdout'), joined.stdout]).toEqual([`${score}\nready\n`, `${score}\n`]);
});
