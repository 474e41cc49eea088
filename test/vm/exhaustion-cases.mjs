// What happens when memory or processes run out: which task dies, what it is told, and what operators see before.
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { freemem, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { applyTotalMemoryLimit, Cgroup, readTaskLimits } from '../../dist/test/vm/product.js';
import { postJson } from '../harness/api.mjs';
import { isAlive } from '../harness/process.mjs';
import * as checks from './guest-checks.mjs';
import { GuestCluster } from './guest-cluster.mjs';
import { GuestContainers } from './guest-containers.mjs';

const { check, checkEqual, MIB, read, SLOW_MS, until } = checks;
const NAME = 'mesos-exhaustion';
const ROOT = `/sys/fs/cgroup/${NAME}`;
const UNLIMITED = { limits: { mem: Number.POSITIVE_INFINITY } };
/** Longer than the time for which a kill or a refused process explains an exit. */
const UNRELATED_AFTER_MS = 17_000;
/** Holds memory in one process, whose size the OOM killer sees. */
const hold = (mb) => `dd if=/dev/zero bs=${mb}M count=1 | sleep 10000`;
/** Holds memory that belongs to no process, like that of many small ones. It is also much faster under emulation. */
const take = (mb) => `fallocate -l ${mb}M /dev/shm/taken; exec sleep 10000`;
const untilUses = ({ cgroup }, mb) => until(`${mb} MB are in use`, () => read(cgroup, 'memory.current') >= mb * MIB);
const signal = ({ checkpoint }, name) => writeFileSync(join(checkpoint.sandboxDir, name), '');

/** Returns the options of a container with Docker semantics, as a Compose service has them. */
function asImage(dir) {
  const layer = mkdtempSync(join(dir, 'layer-'));
  mkdirSync(join(layer, 'bin'));
  for (const name of ['sh', 'tail', 'sleep']) copyFileSync('/bin/busybox', join(layer, 'bin', name));
  const docker = { addedGroups: [], rlimits: [], volumePaths: [], process: { mode: 'pid-1', stopSignal: 15 } };
  return { docker, root: { layers: [layer], changesDir: mkdtempSync(join(dir, 'changes-')) } };
}

export function addExhaustionCases(runner) {
  const add = (name, run) => runner.add(`exhaustion: ${name}`, run, { deadlineMs: 3 * SLOW_MS });
  const containers = new GuestContainers(() => ({ cgroupsRoot: NAME, pidsLimit: 12 }));
  const limitMb = () => read(ROOT, 'memory.max') / MIB;

  add('tasks together cannot take the memory of the host, and one within its reservation survives', async () => {
    const db = await containers.launch(hold(60), { mem: 520, ...UNLIMITED });
    checkEqual(limitMb(), Math.floor(totalmem() / MIB - 512), 'limit of all tasks');
    checkEqual(read(`/proc/${db.checkpoint.supervisorPid}`, 'cgroup'), `0::/${NAME}-supervisors`, 'supervisor');
    checkEqual((await readTaskLimits(NAME)).memBytes, undefined, 'limit that reduces the offer');
    await untilUses(db, 60);
    const filler = await containers.launch(take(900), { mem: 920 });
    await untilUses(filler, 900);
    const worker = await containers.launch(take(Math.floor(limitMb()) - 900), { mem: 128, ...UNLIMITED });
    await until('the kernel kills', () => checks.counter(ROOT, 'memory.events', 'oom_kill') > 0);
    checkEqual((await containers.endOf(worker)).failureCause, 'host-memory', 'failure cause');
    for (const task of [db, filler]) checkEqual((await containers.destroy(task)).cause, undefined, 'cause');
  });

  add("an upgrade lowers the limit only as use allows, and keeps an operator's limit", async () => {
    const task = await containers.launch(take(60), UNLIMITED);
    await untilUses(task, 60);
    // Earlier releases set no limit.
    writeFileSync(`${ROOT}/memory.max`, 'max');
    const apply = (mb) => applyTotalMemoryLimit(new Cgroup(ROOT), mb);
    checkEqual(await apply(40), false, 'whether the target is reached');
    const raised = limitMb();
    check(raised > 60 && isAlive(task.pid), `limit ${raised}`);
    await containers.destroy(task);
    await until('the limit is lowered', () => apply(raised - 40));
    checkEqual(limitMb(), raised - 40, 'lowered limit');
    writeFileSync(`${ROOT}/memory.max`, String(1000 * MIB));
    await apply(500);
    checkEqual((await readTaskLimits(NAME)).memBytes?.value, 1000 * MIB, "the operator's limit");
  });

  add('an image survives an oversized child, which is not blamed for a later exit', async () => {
    const dir = await containers.ready();
    const pool = await containers.launch(`tail /dev/zero; sleep ${UNRELATED_AFTER_MS / 1000}; exit 3`, asImage(dir));
    checkEqual(read(pool.cgroup, 'memory.swap.max'), String(32 * MIB), 'swap limit');
    const single = await containers.launch(checks.HOGS.memory, asImage(dir));
    checkEqual((await containers.endOf(single)).limitation?.reason, 'REASON_CONTAINER_LIMITATION_MEMORY', 'reason');
    const { limitation, waitStatus } = await containers.endOf(pool);
    checkEqual(waitStatus, 3 << 8, 'wait status');
    checkEqual(limitation, undefined, 'limitation');
  });

  add('a refused process is diagnosed while the shortage lasts, and is not blamed for a later exit', async () => {
    const burst = 'mkfifo calm end; (while :; do sleep 10000 & done); read _ <calm; kill -9 -1; read _ <end; exit 3';
    const task = await containers.launch(burst);
    const diagnose = () => containers.containerizer.diagnose(task.containerId);
    await until('the limit is diagnosed', async () => (await diagnose()) === 'pids-limit');
    signal(task, 'calm');
    await sleep(UNRELATED_AFTER_MS);
    await until('the diagnosis ends', async () => (await diagnose()) === undefined);
    signal(task, 'end');
    const { cause, failureCause } = await containers.endOf(task);
    checkEqual(failureCause, undefined, 'failure cause');
    check(/^\d+s earlier, the container reached its limit/.test(cause), `cause: ${cause}`);
    const failing = await containers.launch('while :; do sleep 10000 & done');
    checkEqual((await containers.endOf(failing)).failureCause, 'pids-limit', 'cause of an immediate exit');
  });

  return async () => {
    await containers.close();
    check(!existsSync(`${ROOT}-supervisors`), 'the cgroup of the supervisors is left');
  };
}

export function addExhaustionDaemonCases(runner, master) {
  const add = (name, run) => runner.add(`exhaustion: agent: ${name}`, run, { deadlineMs: 4 * SLOW_MS });
  const guest = new GuestCluster(master, { resources: 'cpus:4;mem:600', args: [] });
  const call = async ({ url }, body) =>
    JSON.parse((await postJson(`${url}/api/mesoctl/v1`, body, { accept: 'application/json' })).text);

  add('the working set omits the page cache, and throttling is reported', async () => {
    // Reading a block device fills the page cache for as long as the device is open.
    execFileSync('modprobe', ['brd', 'rd_nr=1', 'rd_size=40960']);
    const script = `exec 3</dev/ram0; cat <&3 >/dev/null; ${checks.HOGS.cpu}`;
    const task = await guest.launch(script, { mem: 100, limits: { cpus: 0.1 } });
    await untilUses(task, 40);
    const container_usage = { container_id: { value: task.containerId }, diagnose: true };
    const { usage, working_set_bytes } = await checks.measureUntil(
      'the agent has sampled the cache and reports throttling',
      () => call(guest.agent, { type: 'CONTAINER_USAGE', container_usage }),
      (response) => response.usage?.at(-1).mem_bytes >= 40 * MIB && response.throttled_share >= 0.75,
    );
    await guest.kill(task);
    for (const bytes of [working_set_bytes, usage.at(-1).working_set_bytes]) check(bytes < 20 * MIB, `${bytes} bytes`);
  });

  add('overuse is a problem until a shortage of the host evicts the task above its reservation', async () => {
    const findProblem = async () =>
      (await call(master, { type: 'LIST_PROBLEMS' })).problems.problems?.find(({ id }) => id.includes('agent-memory'));
    const db = await guest.launch(take(350), { mem: 400, ...UNLIMITED });
    const worker = await guest.launch(take(300), { mem: 128, ...UNLIMITED });
    const { symptoms } = await until('the problem is listed', findProblem, guest.slow());
    checkEqual(symptoms[0].subject.id, worker.taskId, 'named task');
    const scoreOf = ({ pid }) => Number(read(`/proc/${pid}`, 'oom_score_adj'));
    await until('only the worker ranks above its reservation', () => scoreOf(worker) > 750 && scoreOf(db) < 750);
    // Like a container of Docker's, this memory is outside the limit of all tasks. One tmpfs is too small for it.
    const outside = ['/dev/shm/outside', '/run/outside'];
    const bytes = String(Math.floor((freemem() - 50 * MIB) / outside.length));
    try {
      for (const file of outside) execFileSync('fallocate', ['-l', bytes, file]);
      const { labels, message } = await guest.endOf(worker);
      checkEqual(labels?.labels[0].value, 'host-memory', 'failure cause');
      check(message.endsWith('had reserved 128 MB'), message);
    } finally {
      for (const file of outside) rmSync(file, { force: true });
    }
    await until('the problem ends', async () => (await findProblem()) === undefined, guest.slow());
    await guest.kill(db);
  });

  return () => guest.close();
}
