/** Kills that the master drops. The cluster is separate, because its master gives up on a silent agent within seconds. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { DEADLINE_MS } from './conformance-program.js';
import { createUserEnvironment } from './dev-cluster.js';
import { BUILD_TIMEOUT_MS, installLibraries, type Library } from './libraries.js';
import { eachOf, startProgram } from './users.js';

vi.setConfig({ testTimeout: 3 * DEADLINE_MS });

let libraries: Library[];
let cluster: Cluster;

beforeAll(async () => {
  libraries = await installLibraries();
  const args = ['--agent-ping-timeout', '2secs', '--max-agent-ping-timeouts', '4'];
  cluster = await startCluster({ agents: 1, master: { args } });
}, BUILD_TIMEOUT_MS);

afterAll(() => cluster?.stop());

test('a task that is killed while its agent is unreachable terminates when the agent returns', async () => {
  const home = join(cluster.scratchDir, 'home');
  const env = { ...createUserEnvironment(home), MESOCTL_MASTER: cluster.master.address };
  // Without the capability, the task is reported as TASK_LOST, which counts as terminal.
  const schedulers = libraries.flatMap((library) =>
    ['TASK_UNREACHABLE', 'TASK_LOST'].map((away) => {
      const program = startProgram({ ...library, env, home });
      const request = program.send({ op: 'killWhenAway', partitionAware: away === 'TASK_UNREACHABLE' });
      const untilState = (state: string, count = 1) =>
        program.waitFor(state, () => program.events.filter((event) => event.state === state).length >= count);
      return { name: `${library.name} at ${away}`, away, program, request, untilState };
    }),
  );
  const each = eachOf(schedulers);
  const [agent] = cluster.agents;

  await each(({ untilState }) => untilState('TASK_RUNNING'));
  agent.signal('SIGSTOP');
  try {
    // The second update is the master's response to the kill that it has dropped.
    await each(({ away, untilState }) => untilState(away, 2));
  } finally {
    agent.signal('SIGCONT');
  }
  await each(async ({ program, request }) => {
    await program.result(request);
    expect(program.events.at(-1)).toEqual({ state: 'TASK_KILLED' });
  });
});
