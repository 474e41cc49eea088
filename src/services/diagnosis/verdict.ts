/**
 * The only place that decides whether an app, change, job, run, project or release has succeeded, has failed or is in
 * progress (docs/verdicts.md). The inputs have the shape of the API reports, so a client can compute the verdict itself
 * if the scheduler is older than 0.3.0. Pure.
 */

import { unreachable } from '../../base/assert.js';
import type { Verdict } from '../api/verdict.js';
import type { AppFacts } from './app-obstacle.js';
import { type ChangeFacts, judgeApp, judgeChange } from './app-verdict.js';
import { judgeProject, judgeRelease, type ReleaseFacts } from './release-verdict.js';
import { type JobFacts, judgeJob, judgeRun, type RunFacts } from './run-verdict.js';

export type VerdictFacts =
  /** The app as it is at `now`, in Unix ms. */
  | { readonly kind: 'app'; readonly app: AppFacts; readonly now: number }
  /** The change that created `version`. The short report from the app list is sufficient. */
  | { readonly kind: 'change'; readonly app: ChangeFacts; readonly version: string }
  | { readonly kind: 'job'; readonly job: JobFacts }
  | { readonly kind: 'run'; readonly run: RunFacts }
  /** A project is judged from its latest release. */
  | ({ readonly kind: 'project' | 'release' } & ReleaseFacts);

export function verdictOf(facts: VerdictFacts): Verdict {
  switch (facts.kind) {
    case 'app':
      return judgeApp(facts.app, facts.now);
    case 'change':
      return judgeChange(facts.app, facts.version);
    case 'job':
      return judgeJob(facts.job);
    case 'run':
      return judgeRun(facts.run);
    case 'project':
      return judgeProject(facts);
    case 'release':
      return judgeRelease(facts);
    default:
      return unreachable(facts);
  }
}
