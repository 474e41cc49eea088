/** The start of the scenario tests. */
import { onTestFailed } from 'vitest';
import type { Settings, Workload } from './definitions.js';
import { Operator } from './operator.js';
import type { ClusterOptions } from './storage-cluster.js';

/** Returns a cluster with only the first machine active. The transcript is added to the error of a failed test. */
export function clusterWith(options: ClusterOptions = {}): Operator {
  const operator = new Operator(options);
  for (const machine of operator.machines.slice(1)) operator.setMode(machine, 'deactivated');
  operator.run(1);
  onTestFailed(({ task }) => {
    const error = task.result?.errors?.[0];
    if (error !== undefined) error.message = [error.message.split('\n')[0], ...operator.transcript].join('\n');
  });
  return operator;
}

/** Returns a cluster in which the workload runs on m1, and the calls so far are forgotten. */
export function started(name: Workload, settings: Settings = {}, options: ClusterOptions = {}): Operator {
  const operator = clusterWith(options);
  operator.deploy(name, settings);
  operator.run(30);
  for (const machine of operator.machines) operator.setMode(machine, 'active');
  operator.run(1);
  operator.provider.calls.length = 0;
  return operator;
}

/** Returns the calls as "attach node-m1" or "create". */
export function callsOf({ provider }: Operator): readonly string[] {
  return provider.calls.map((call) => ('nodeId' in call ? `${call.type} ${call.nodeId}` : call.type));
}

/** Runs `check` on a new cluster for each line that the first 10 seconds after `begin` add to the transcript. */
export function atEveryEvent(begin: () => Operator, check: (sim: Operator) => void): void {
  for (let count = 0, hasMore = true; hasMore; count++) {
    const sim = begin();
    const end = sim.transcript.length + count;
    hasMore = sim.run(10, () => sim.transcript.length >= end);
    // The scheduler has reacted to the event after this time.
    sim.run(count % 2 === 0 ? 0 : 0.15);
    check(sim);
  }
}
