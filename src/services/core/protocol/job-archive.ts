/** Records of the job archive, which holds unnamed jobs from a day after their last run (jobs/job-archive.ts). */

import type { Job, OutcomeCounts, Run } from '../../records/jobs.js';

/** The outcomes of up to 1,000 consecutive members of a run. */
export interface OutcomePage {
  readonly runId: string;
  readonly number: number;
  readonly counts: OutcomeCounts;
  /** The outcomes in the format of outcome-pages.ts. */
  readonly text: string;
}

/** A job without active runs, its runs (newest first), and the outcomes of their members. */
export interface FinishedJob {
  readonly job: Job;
  readonly runs: readonly Run[];
  readonly pages: readonly OutcomePage[];
}

/** An archived job. The fields other than `data` serve the lookups and limits that must not decompress it. */
export interface ArchivedJob {
  readonly id: string;
  readonly role: string;
  /** The Unix user of the role's team, which distinguishes teams of the same name. Undefined if the role has no team. */
  readonly teamUser?: string | undefined;
  /** The Unix users of its tasks, which decide together with the role who may see it. */
  readonly users: readonly string[];
  /** The label of a submission, and the account that the label belongs to. */
  readonly label?: string | undefined;
  readonly account?: string | undefined;
  readonly accountEpoch?: Job['accountEpoch'];
  /** When its last run ended or it was last changed, in Unix ms. */
  readonly endedAt: number;
  readonly runCount: number;
  /** The compressed `FinishedJob`. */
  readonly data: Uint8Array;
}

export interface JobArchiveView {
  /** False from a takeover until the stored entries have been read. */
  readonly isLoaded: boolean;
  /** The number of lookups that found nothing, and might have succeeded if the archive had been loaded. */
  readonly misses: number;
  /** The entries by job id, oldest first. */
  readonly entries: ReadonlyMap<string, ArchivedJob>;
}
