// The Linux containerizer without daemons: limits, OOM kills, terminations, and containers that outlive the agent.
// containerizer-victim.mjs plays the agent that is killed with SIGKILL.
import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { diagnose } from '../../dist/test/vm/product.js';
import { isAlive, StartedProcess, sweep } from '../harness/process.mjs';
import * as checks from './guest-checks.mjs';
import { GuestContainers, groupOf, specOf } from './guest-containers.mjs';

const { check, checkEqual, SLOW_MS, until } = checks;

/**
 * Creates an image with more layers than one overlay supports on an old kernel. It has BusyBox, and one file that each
 * layer overwrites.
 */
function makeLayers(dir) {
  return Array.from({ length: 70 }, (_, index) => {
    const layer = join(dir, String(index));
    mkdirSync(join(layer, 'bin'), { recursive: true });
    if (index === 0)
      for (const name of ['busybox', 'sh', 'ls', 'cat']) copyFileSync('/bin/busybox', join(layer, 'bin', name));
    writeFileSync(join(layer, 'top'), `${index}\n`);
    return layer;
  });
}

export function addContainerizerCases(runner) {
  const containers = new GuestContainers();
  const launch = (...args) => containers.launch(...args);
  const endOf = (container) => containers.endOf(container);
  const destroy = (container) => containers.destroy(container);
  const add = (name, run) => runner.add(`containerizer: ${name}`, run, { deadlineMs: 3 * SLOW_MS });

  add('doctor reports only disk quotas as missing', async () => {
    const { rows, reduced } = await diagnose();
    const missing = rows.filter(({ group, state }) => group === 'isolator' && state !== 'ok');
    checkEqual(
      JSON.stringify([missing.map(({ name }) => name), reduced]),
      '[["disk/xfs"],[]]',
      'missing and reduced isolators',
    );
  });

  add('a helper process outside the container is subject to the memory limit of the task', async () => {
    await destroy(await launch('sleep 10000'));
    const hog = spawn('sh', ['-c', `read go; ${checks.HOGS.memory}`], { stdio: ['pipe', 'ignore', 'ignore'] });
    const confinement = await containers.containerizer.confine(hog.pid, {
      requests: { cpus: 0.1, memMb: 48 },
      limits: {},
    });
    const ended = new Promise((resolve) => hog.once('close', (_status, signal) => resolve(signal)));
    hog.stdin.write('\n');
    checkEqual(await ended, 'SIGKILL', 'its end');
    const excess = await confinement.end();
    check(/Memory limit exceeded: limit 48\.0 MB/.test(excess), `unexpected message: ${excess}`);
  });

  /** Runs a memory hog in the task's container, as `task exec` does, and returns its termination. */
  async function execHog(task) {
    const { containerizer, dir } = containers;
    const spec = { ...specOf(dir, checks.HOGS.memory), joins: task.containerId, streams: { isDetachable: false } };
    let streams;
    const session = await containerizer.launch(spec, async () => {
      streams = await containerizer.attach(spec.containerId);
    });
    for await (const { data } of streams.read()) process.stdout.write(data);
    streams.close();
    return endOf(session);
  }

  add('an exec command that runs out of memory is killed alone', async () => {
    const task = await launch('sleep 10000');
    const { limitation, waitStatus } = await execHog(task);
    checkEqual(waitStatus, 9, 'wait status of the command');
    check(isAlive(task.pid), 'the task was killed too');
    checkEqual(limitation?.reason, 'REASON_CONTAINER_LIMITATION_MEMORY', 'limitation of the command');
    checkEqual((await destroy(task)).limitation, undefined, 'limitation of the task');
  });

  add('after an exec command, a task that runs out of memory is killed as a whole', async () => {
    const task = await launch(`until [ -e go ]; do sleep 0.5; done; (${checks.HOGS.memory}); sleep 10000`);
    await execHog(task);
    writeFileSync(join(task.checkpoint.sandboxDir, 'go'), '');
    checkEqual((await endOf(task)).limitation?.reason, 'REASON_CONTAINER_LIMITATION_MEMORY', 'limitation of the task');
  });

  add('a CPU hog limited to 0.5 CPUs gets 0.5, within ten percent', async () => {
    const hog = await launch(checks.HOGS.cpu, { limits: { cpus: 0.5 } });
    const note = await checks.checkCpuLimit(hog.cgroup, 0.5);
    checkEqual((await destroy(hog)).waitStatus, 9, 'wait status');
    return note;
  });

  add('a memory hog is killed at its limit, and another container keeps running', async () => {
    const neighbour = await launch('exec sleep 10000', { mem: 64 });
    const hog = await launch(checks.HOGS.memory, { mem: 64 });
    const { limitation } = await endOf(hog);
    checkEqual(limitation?.reason, 'REASON_CONTAINER_LIMITATION_MEMORY', 'reason');
    checkEqual(limitation.resources[0]?.scalar?.value, 64, 'limit');
    await checks.checkGone(hog);
    check(isAlive(neighbour.pid), 'the neighbour died');
    await destroy(neighbour);
    return limitation.message;
  });

  add('a container that is OOM-killed by the limit of a parent cgroup reports no limitation', async () => {
    const bystander = await launch('exec sleep 10000', { mem: 64 });
    const parent = dirname(bystander.cgroup);
    await destroy(bystander);
    const limit = checks.read(parent, 'memory.max');
    writeFileSync(`${parent}/memory.max`, String(96 * checks.MIB));
    try {
      const { waitStatus, limitation, cause } = await endOf(await launch(checks.HOGS.memory, { mem: 512 }));
      checkEqual(waitStatus, 9, 'wait status');
      checkEqual(limitation, undefined, 'limitation');
      check(/ran out of memory/.test(cause), `cause: ${cause}`);
      return cause;
    } finally {
      writeFileSync(`${parent}/memory.max`, limit);
    }
  });

  add(
    'a task that exhausts the limit of its group is killed, and reports the limit and usage of the group',
    async () => {
      const within = groupOf(96);
      const shown = await launch('cat /sys/fs/cgroup/memory.max > shown; exec sleep 10000', { within });
      const outer = dirname(shown.cgroup);
      checkEqual(checks.read(outer, 'memory.max'), String(96 * checks.MIB), 'limit of the group');
      checkEqual(checks.read(shown.cgroup, 'memory.max'), 'max', 'limit of a task');
      const { limitation } = await endOf(await launch(checks.HOGS.memory, { within }));
      checkEqual(limitation?.reason, 'REASON_CONTAINER_LIMITATION_MEMORY', 'reason');
      checkEqual(limitation.resources[0]?.scalar?.value, 96, 'limit');
      check(isAlive(shown.pid), 'the other task died');
      checkEqual(checks.read(shown.checkpoint.sandboxDir, 'shown'), String(96 * checks.MIB), 'limit that a task sees');
      await containers.containerizer.update(within.containerId, groupOf(128).size);
      checkEqual(checks.read(outer, 'memory.max'), String(128 * checks.MIB), 'limit of the larger group');
      await destroy(shown);
      check(!existsSync(outer), 'the cgroup of the group is left');
      return limitation.message;
    },
  );

  add('a task in a group is killed at its own limit', async () => {
    const within = groupOf(512);
    const other = await launch('exec sleep 10000', { within });
    const { limitation } = await endOf(
      await launch(checks.HOGS.memory, { within, mem: 64, linux: { share_cgroups: false } }),
    );
    checkEqual(limitation?.resources[0]?.scalar?.value, 64, 'limit');
    check(isAlive(other.pid), 'the other task died');
    await destroy(other);
    return limitation.message;
  });

  add('a nested container shares the limit of its running parent and terminates with it', async () => {
    const outer = await launch('exec sleep 10000', { mem: 64 });
    const inner = await launch(checks.HOGS.memory, { within: { containerId: outer.containerId } });
    for (const one of [inner, outer])
      checkEqual((await endOf(one)).limitation?.resources[0]?.scalar?.value, 64, 'limit');
    await checks.checkGone(outer);
  });

  add('a limit that a task sets itself is not reported as the limit of its container', async () => {
    const script = [
      'cd /sys/fs/cgroup && mount -o remount,rw,bind . && mkdir rest hog',
      'for pid in $(cat cgroup.procs); do echo $pid > rest/cgroup.procs; done',
      'echo +memory > cgroup.subtree_control && echo 40M > hog/memory.max || exit 1',
      'sh -c "echo 0 > hog/cgroup.procs; exec tail /dev/zero"',
      '[ $? = 137 ] && exit 3',
    ].join('\n');
    const { waitStatus, limitation } = await endOf(await launch(script, { mem: 256 }));
    checkEqual(waitStatus, 3 << 8, 'wait status');
    checkEqual(limitation, undefined, 'limitation');
  });

  add('the memory protection of containers is also set on their parent cgroup', async () => {
    const ending = await launch('exec sleep 10000', { mem: 64 });
    const longRunning = await launch('exec sleep 10000', { mem: 100 });
    const parent = dirname(ending.cgroup);
    const sumIs = (mb) =>
      until(`${mb} MB are protected`, () => checks.read(parent, 'memory.low') === String(mb * checks.MIB), {
        deadlineMs: SLOW_MS,
        explain: () => checks.read(parent, 'memory.low'),
      });
    await sumIs(164);
    await destroy(ending);
    await sumIs(100);
    await containers.leave();
    await containers.open([longRunning.checkpoint]);
    const third = await launch('exec sleep 10000', { mem: 32 });
    await sumIs(132);
    await destroy(third);
    await destroy(longRunning);
  });

  add('task capacity comes from the cgroups of the tasks, not from that of the agent', () =>
    checks.withTwoCpus(checkTaskLimits),
  );

  async function checkTaskLimits() {
    const root = '/sys/fs/cgroup';
    const groups = {
      service: { memory: 512, cpu: '50000 100000', cpus: '0' },
      pool: { memory: 1024, cpu: '150000 100000' },
    };
    writeFileSync(`${root}/cgroup.subtree_control`, '+cpu +cpuset +memory');
    try {
      for (const [name, { cpu, cpus, memory }] of Object.entries(groups)) {
        mkdirSync(`${root}/${name}`);
        writeFileSync(`${root}/${name}/memory.max`, String(memory * checks.MIB));
        writeFileSync(`${root}/${name}/cpu.max`, cpu);
        if (cpus !== undefined) writeFileSync(`${root}/${name}/cpuset.cpus`, cpus);
      }
      const inService = async (command, ...args) => {
        const script = `echo $$ > ${root}/service/cgroup.procs && ${command}`;
        return (await promisify(execFile)('sh', ['-c', script, 'sh', ...args])).stdout;
      };
      const moved = `grep Cpus_allowed_list /proc/self/status; echo $$ > ${root}/pool/cgroup.procs; grep Cpus_allowed_list /proc/self/status`;
      checkEqual((await inService(moved)).replaceAll(/\S+:\s*/g, ''), '0\n0-1\n', 'cpus before and after');
      const module = new URL('../../dist/test/vm/product.js', import.meta.url).href;
      const program = `import('${module}').then(async ({ readTaskLimits }) => {
        const found = [await readTaskLimits('pool/mesos'), await readTaskLimits('service/mesos')];
        console.log(found.map(({ cpus, memBytes }) => [cpus.value, memBytes.value / ${checks.MIB}].join()).join(' '));
      })`;
      checkEqual(await inService('exec "$@"', process.execPath, '-e', program), '1.5,1024 0.5,512\n', 'limits');
    } finally {
      for (const name of Object.keys(groups)) rmdirSync(`${root}/${name}`);
    }
  }

  add('a container with its own root file system sees its enforced limits and nothing of the host', async () => {
    // The guest's root file system is an overlay, which cannot hold the upper directory of another overlay.
    const images = mkdtempSync('/dev/shm/mesoctl-guest-');
    const layers = makeLayers(images);
    const makeRoot = () => ({ layers, changesDir: mkdtempSync(join(images, 'changes-')) });
    const script =
      'cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/cpu.max /top; ls / > shown; exec busybox tail /dev/zero';
    const hog = await launch(`(${script}) 2>&1`, { mem: 64, limits: { cpus: 1 }, root: makeRoot() });
    const { limitation } = await endOf(hog);
    const { sandboxDir } = hog.checkpoint;
    const seen = [64 * checks.MIB, '100000 100000', layers.length - 1].join('\n');
    checkEqual(checks.read(sandboxDir, 'stdout'), seen, 'container output');
    checkEqual(checks.read(sandboxDir, 'shown').replaceAll('\n', ' '), 'bin dev etc mnt proc sys top', 'its root');
    checkEqual(limitation?.resources[0]?.scalar?.value, 64, 'limit');
    await checks.checkGone(hog);
    await destroy(await launch('busybox setsid busybox sleep 20009 & busybox sleep 20009', { root: makeRoot() }));
    check(!readFileSync('/proc/self/mountinfo', 'utf8').includes(images), 'a mount is left');
    await sweep(images);
  });

  add('a fork bomb stops at pids.max and its exit status is recorded', async () => {
    const stop = join(tmpdir(), `stop-${randomUUID()}`);
    const bomb = await launch(checks.HOGS.forks(stop), { mem: 256 });
    const most = await checks.watchBomb(bomb.cgroup, stop);
    checkEqual((await endOf(bomb)).waitStatus, 42 << 8, 'wait status');
    checkEqual((await endOf(bomb)).failureCause, 'pids-limit', 'failure cause');
    await checks.checkGone(bomb);
    return `${most} processes seen`;
  });

  add('destroy leaves no process despite new sessions, double forks and ignored signals', async () => {
    const stubborn = await launch(checks.HOGS.stubborn);
    await checks.stubbornRuns(stubborn.cgroup);
    await containers.containerizer.signal(stubborn.containerId, 15);
    await destroy(stubborn);
  });

  add('the cgroup files match the resource formulas', async () => {
    for (const row of checks.FORMULAS) {
      const container = await launch('exec sleep 10000', row);
      checks.checkFormulas(container.cgroup, row);
      await destroy(container);
    }
  });

  /**
   * Starts an agent that launches two containers, and kills it with SIGKILL. For a group, its launcher is killed too.
   * Returns the containers' checkpoints.
   */
  async function killAgent(group) {
    const dir = await containers.ready();
    await containers.leave();
    const victim = new StartedProcess({
      name: 'victim',
      logPath: join(dir, group === undefined ? 'victim.log' : 'group-victim.log'),
      command: process.execPath,
      args: [
        new URL('containerizer-victim.mjs', import.meta.url).pathname,
        dir,
        ...(group === undefined ? [] : [group.containerId]),
      ],
    });
    const checkpoints = await until('the victim has launched', () => parse(victim.log()), {
      deadlineMs: SLOW_MS,
      explain: () => victim.log(),
    });
    if (group !== undefined) process.kill(Number(/^launcher (\d+)$/m.exec(victim.log())?.[1]), 'SIGKILL');
    await victim.end('SIGKILL');
    return checkpoints;
  }

  add('containers are recovered after the agent gets SIGKILL, and report correct exit statuses', async () => {
    const [longRunning, brief] = await killAgent();
    writeFileSync(join(containers.dir, 'exit'), '');
    await until('the short task exits while the agent is down', () => !isAlive(brief.initPid), { deadlineMs: SLOW_MS });
    const recovered = await containers.open([longRunning, brief]);
    const stateOf = ({ containerId }) => recovered.find((one) => one.containerId === containerId);
    checkEqual(stateOf(longRunning)?.state, 'running', 'state of the lasting one');
    checkEqual(stateOf(brief)?.state, 'ended', 'state of the short task');
    checkEqual(stateOf(brief)?.termination.waitStatus, 7 << 8, 'wait status of the short task');
    check(isAlive(longRunning.initPid), 'the lasting one died');
    await destroy(longRunning);
  });

  add('only known containers of a group survive SIGKILL of agent and launcher, and nothing leaks', async () => {
    const within = groupOf(96);
    const [known, unknown] = await killAgent(within);
    await containers.open([{ ...known, within }]);
    check(isAlive(known.initPid) && !isAlive(unknown.initPid), 'the wrong container survived');
    await destroy(known);
    check(!existsSync(dirname(known.cgroup)), 'the cgroup of the group is left');
  });

  return () => containers.close();
}

/** The victim prints its checkpoints as the last line. */
function parse(log) {
  const line = log.trim().split('\n').at(-1) ?? '';
  return line.startsWith('[') ? JSON.parse(line) : undefined;
}
