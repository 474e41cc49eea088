/** Builds the store entries of finished submissions, as the scheduler writes them. */
import type { JobRecord } from '../../../src/services/core/protocol/job-protocol.js';
import { finishRun, newRun } from '../../../src/services/jobs/run.js';
import { scheduledRunId } from '../../../src/services/records/run-id.js';
import { compressJob } from '../../../src/services/store/archived-jobs.js';
import { RecordCodec } from '../../../src/services/store/record-codec.js';
import { jobSpec } from '../../sim/services/job-simulation.js';

const DAY_MS = 24 * 3_600_000;

export function submissionId(number: number): string {
  return `run-${number.toString(16).padStart(12, '0')}`;
}

/** The first `recent` submissions have just ended. The others ended between 2 and 29 days ago, the last one first. */
export function* encodeSubmissions(total: number, recent: number): Generator<{ key: string; value: Uint8Array }> {
  const codec = new RecordCodec();
  for (let number = 0; number < total; number++) {
    const id = submissionId(number);
    const endedAt = Math.round(Date.now() - (number < recent ? 0 : (2 + (27 * number) / total) * DAY_MS));
    const label = `sweep-${number % 500}`;
    const env = { MESOCTL_SUBMIT_DIR: '/home/ann/experiments/transformer' };
    const base = jobSpec([], { cmd: `python train.py --seed ${number} --data /shared/corpus`, env });
    const spec = { ...base, id, labels: { 'mesoctl.name': label } };
    const job = { spec, version: new Date(endedAt).toISOString(), isTemporary: true, submission: {} } as const;
    const created = newRun({ id: scheduledRunId(id, endedAt), spec, dueAt: endedAt, startBy: endedAt });
    const runs = [finishRun({ ...created, exitStatus: 1, message: 'Command exited with status 1' }, 'failed', endedAt)];
    const data = compressJob({ job, runs, pages: [] });
    const records: JobRecord[] =
      number < recent
        ? [
            { kind: 'job', job },
            { kind: 'runs', jobId: id, runs },
          ]
        : [{ kind: 'archived-job', entry: { id, role: '*', users: [''], label, endedAt, runCount: 1, data } }];
    for (const [key, value] of codec.encode(records.map((record) => ({ type: 'persist', kind: 'put', record }))))
      if (value !== undefined) yield { key, value };
  }
}
