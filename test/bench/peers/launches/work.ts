/** Workload and result types of the launch benchmark. */
export interface Work {
  readonly nodes: number;
  readonly jobs: number;
  readonly tasksPerJob: number;
}

export interface Launches {
  /** Time from the first submission until the last task is reported running. */
  readonly seconds: number;
  /** CPU time of all the system's processes during the run. */
  readonly cpuSeconds: number;
  /** CPU time of the process that submits tasks and emulates nodes during the run. */
  readonly emulatorCpuSeconds: number;
  /** Sum of the peak resident memory of the system's processes. */
  readonly peakMb: number;
}

/** Task size used in C1M. `cpu` is in MHz for Nomad and in millicores for the others. */
export const TASK = { cpu: 20, memoryMb: 15 };

export function tasksOf({ jobs, tasksPerJob }: Work): number {
  return jobs * tasksPerJob;
}

/**
 * Returns a node's capacity: 25% above its share of the tasks, so that no scheduler must search for the last free slot.
 */
export function nodeCapacityOf(work: Work): {
  readonly tasks: number;
  readonly cpu: number;
  readonly memoryMb: number;
} {
  const tasks = Math.ceil((1.25 * tasksOf(work)) / work.nodes);
  return { tasks, cpu: tasks * TASK.cpu, memoryMb: tasks * TASK.memoryMb };
}
