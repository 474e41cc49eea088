/** Runs python/workflow.py on Toil, as docs/migrate/toil.md describes. */
import { expect } from 'vitest';
import { freePorts } from '../harness/cluster.mjs';
import type { FrameworkCluster } from './framework-cluster.js';
import { installHttpFrameworks } from './install-python.js';
import { Recipe, readShellBlocks, readStartScript, substitute } from './recipe.js';

/** Returns the flags that agents need for Toil. */
export async function toilAgentArgs(): Promise<string[]> {
  const command = substitute(readShellBlocks('toil.md')[0] ?? '', { '/opt/toil': await installHttpFrameworks() });
  return Array.from(command.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word).slice(4);
}

export interface WorkflowOptions {
  readonly jobs: number;
  /** The CPUs of each job. */
  readonly cpus: number;
  /** The duration of each job. By default, job N runs until `touch('finish-N')` or `touch('finish')`. */
  readonly seconds?: number;
  /** How often an aborted workflow is continued with `--restart`. The default is 0. */
  readonly restarts?: number;
}

/** Starts a workflow in the role `toil`. It exits with 0 only if its result is right. A secured cluster can run one. */
export async function startWorkflow(cluster: FrameworkCluster, options: WorkflowOptions): Promise<Recipe> {
  const { jobs, cpus, seconds = 86_400, restarts = 0 } = options;
  const [port] = await freePorts(1);
  const script = substitute(readStartScript(cluster, 'toil.md'), { ':5055': `:${port}` }).trimEnd();
  // Without an endpoint, Toil connects a socket to an outside address to find its own.
  expect(script).toContain('--mesosEndpoint 127.0.0.1:');
  const restart = ` || ${script.split('\n').at(-1)} --restart`;
  return new Recipe(cluster, 'toil', script + restart.repeat(restarts), {
    prefix: await installHttpFrameworks(),
    env: { JOBS: `${jobs}`, JOB_CPUS: `${cpus}`, JOB_SECONDS: `${seconds}`, TOIL_HISTORY: 'False' },
  });
}
