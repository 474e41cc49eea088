const LARGE_HEAP = '--max-old-space-size=8192';

/**
 * The benchmarks of `npm run bench`, by the name of their script in this folder. Each produces a figure of the manual or
 * guards a hot path.
 * @type {Record<string, { summary: string, nodeFlags?: string[] }>}
 */
export const BENCHMARKS = {
  allocator: { summary: 'Allocation cycles, quotas and sorters', nodeFlags: [LARGE_HEAP] },
  'allocator-pairs': { summary: "The allocator's CPU time, beside that of another checkout" },
  'array-tasks': { summary: 'Short batch tasks, beside Slurm, Nomad and HyperQueue' },
  'cold-pull': { summary: 'Pulling a large image, beside containerd' },
  emulation: { summary: 'Large clusters of `mesoctl emulate`' },
  failover: { summary: 'A new app after the loss of the active master, beside Nomad' },
  'finished-submissions': { summary: 'Job lists and a takeover, with 1,000 and 30,000 finished submissions' },
  'large-list': { summary: '`task list` in a large cluster' },
  'large-state': { summary: '/state and GET_STATE in a large cluster' },
  'launch-latency': { summary: 'Launches of real processes on one agent' },
  'many-instances': { summary: 'Starting and recovering many instances of apps' },
  mix: { summary: 'Services and batch work together, on emulated agents' },
  'mixed-queue': { summary: 'A queue of CPU, GPU and multi-node jobs, beside Slurm' },
  'offer-latency': { summary: 'The time from a freed resource to its offer' },
  page: { summary: "All benchmarks of the manual's performance page, whose tables it writes" },
  placement: { summary: 'One placement pass of the scheduler' },
  'private-ports': { summary: 'The cost of private ports' },
  problems: { summary: 'The cost of the problem list and of usage reports' },
  'project-release': { summary: 'Deploying a Compose file, beside docker-compose' },
  'python-pool': { summary: 'Calls of the Python pool, beside Dask' },
  'queue-plan': { summary: 'The scheduler with a long queue' },
  'raft-commits': { summary: 'Durable commits of three Raft members' },
  'raft-durability': { summary: 'A check under strace that those commits are synced' },
  'request-counts': { summary: 'The cost of counting requests, in the ingress and the scheduler' },
  reregistration: {
    summary: 'Agents that re-register with a new leader',
    nodeFlags: ['--max-semi-space-size=64', LARGE_HEAP],
  },
  routes: { summary: 'The time until the ingress serves a changed route' },
  search: { summary: "The web UI's search, with 10,000 agents and 10,000 apps" },
  sharing: { summary: 'Spark, Dask and MPI on one cluster, under three policies' },
  'small-cluster': { summary: 'One master and one agent, beside Nomad' },
  'source-deploy': { summary: 'Deploying a one-line change, beside podman' },
  'spark-sql': { summary: "A Spark SQL job, beside Spark's standalone manager" },
  startup: { summary: 'The startup time of commands' },
  top: { summary: '`top` in a large, busy cluster' },
  wire: { summary: 'The protobuf and JSON codecs', nodeFlags: ['--expose-gc'] },
};
