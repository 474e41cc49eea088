/**
 * Upgrades an agent with namespaces/user to the current version, which maps container root to a different host uid. Old
 * and new containers must be able to share a volume, and a later container without that isolator must read it too.
 */
import { chmodSync } from 'node:fs';
import { mesoctl } from '../e2e/cli-process.js';
import { create, disk, reserve, VolumeFramework, volume } from '../e2e/volume-fixture.js';
import { startCluster } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';

const WITHOUT = 'posix/cpu,posix/mem,namespaces/pid,namespaces/mnt,namespaces/ipc,namespaces/uts';
const RESOURCES = 'cpus:4;mem:1024;disk:1024';
const VOLUME = volume('v1', 64, { shared: true });
/** Command prefix that makes new files readable only by their owner, root. */
const CLOSED = 'umask 077; ';

/** `binPath` is the executable of the released version. */
export async function checkUserNamespaces(binPath: string): Promise<void> {
  const agentOptions = { isolation: `${WITHOUT},namespaces/user`, resources: RESOURCES };
  const cluster = await startCluster({ agents: 1, agent: { ...agentOptions, binPath } });
  const [agent] = cluster.agents;
  const exec = async (id: string, command: string) => {
    const { stderr, stdout } = await mesoctl([
      'task',
      'exec',
      '--master',
      cluster.master.address,
      id,
      '--',
      'sh',
      '-c',
      command,
    ]);
    return stdout + stderr;
  };
  try {
    if (agent === undefined) throw new Error('no agent');
    chmodSync(cluster.scratchDir, 0o755);
    const user = await VolumeFramework.subscribe(cluster);
    const offer = await user.takeOffer();
    const writes = `${CLOSED} echo old > data/old; echo ready; until test -e data/end; do sleep 0.1; done; cat data/*; id -u`;
    const old = user.task(offer, writes, VOLUME);
    const idle = user.task(offer, 'echo ready; exec sleep 1000', VOLUME);
    await user.accept(offer, reserve('r1', disk(100)), create('c1', VOLUME), old.launch, idle.launch);
    for (const { task } of [old, idle]) {
      await task.reaches('TASK_RUNNING');
      await task.prints('ready');
    }

    await agent.stop();
    agent.binPath = mesoctlPath;
    await agent.restart();
    const look = 'id -u; stat -c %u data/old; cat data/old';
    expectSame(await exec(old.task.id, `${look}; ${CLOSED} echo exec > data/exec`), '0\n0\nold\n');
    const next = await user.start(`${look}; cat data/exec; ${CLOSED} echo new > data/new; touch data/end`, VOLUME);
    expectSame([(await next.ended()).state, next.stdout], ['TASK_FINISHED', '0\n0\nold\nexec\n']);
    expectSame([(await old.task.ended()).state, old.task.stdout], ['TASK_FINISHED', 'ready\nexec\nnew\nold\n0\n']);
    await idle.task.kill();
    expectSame((await idle.task.ended()).state, 'TASK_KILLED');

    await agent.stop();
    await cluster.addAgent({
      ...agentOptions,
      binPath: mesoctlPath,
      isolation: WITHOUT,
      name: agent.name,
      port: agent.port,
    });
    const last = await user.start('stat -c %u data data/*; cat data/*', VOLUME);
    expectSame([(await last.ended()).state, last.stdout], ['TASK_FINISHED', `${'0\n'.repeat(5)}exec\nnew\nold\n`]);
  } catch (error) {
    throw new Error(`${error instanceof Error ? error.message : error}\n${cluster.logs()}`, { cause: error });
  } finally {
    await cluster.stop();
  }
}

function expectSame(found: unknown, wanted: unknown): void {
  if (JSON.stringify(found) !== JSON.stringify(wanted))
    throw new Error(`wanted ${JSON.stringify(wanted)}, found ${JSON.stringify(found)}`);
}
