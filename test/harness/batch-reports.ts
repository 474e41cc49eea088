/** Sample reports of an array with a failed index and of a waiting gang. */

import type { JobReport } from '../../src/services/api/reports.js';
import type { RunMember } from '../../src/services/records/jobs.js';
import type { QueuedRun } from '../../src/services/records/queues.js';

export const ARRAY_MEMBERS: readonly RunMember[] = [
  { index: 17, state: 'failed', exitStatus: 3 } as const,
  { index: 412, state: 'running' } as const,
].map((member) => ({
  ...member,
  attempt: 1,
  taskId: `report.20260102T030000Z_${member.index}.1`,
  agentId: 'S1',
  host: 'node-7',
}));

export const QUEUED_GANG: QueuedRun = {
  runId: 'clean.20260102T030000Z-k3x9ab',
  jobId: 'clean',
  role: 'ml',
  position: 1,
  account: 'ann',
  priority: 50,
  needs: { count: 4, isGang: true, cpus: 2, mem: 4096, disk: 0, gpus: 8 },
  since: Date.now(),
  reason: {
    type: 'claim',
    state: 'holding',
    held: 3,
    awaited: [{ host: 'node-7', taskIds: ['report.20260102T030000Z_412.1'] }],
  },
};

/** Turns the job `report` of `fillServices` into a running array whose parent is `clean`. */
export function makeReportAnArray(jobs: Map<string, JobReport>): void {
  const job = jobs.get('report') as JobReport;
  const spec = { ...job.spec, schedules: [], dependencies: ['clean'], run: { ...job.spec.run, array: '0-999%1' } };
  const members = { total: 1000, succeeded: 411, failed: 1, active: 1, waiting: 587, stopped: 0 };
  const running = {
    spec,
    members,
    state: 'running',
    endedAt: undefined,
    exitStatus: undefined,
    place: undefined,
  } as const;
  jobs.set('report', { spec, version: '2', runs: job.runs.map((run) => ({ ...run, ...running })) });
}
