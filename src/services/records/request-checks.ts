/** What the scheduler stores of a version that has failed its request check, because a takeover loses the counts. */

import type { ConfigId } from './apps.js';
import type { RequestCounts } from './traffic.js';

export interface CheckedChange {
  readonly app: string;
  /** The configuration before the change. If it is undefined, all requests before the change are the baseline. */
  readonly from?: ConfigId;
  readonly to: ConfigId;
  /** The time of the change, in Unix ms. */
  readonly at: number;
}

export interface FailureEvidence {
  readonly reason: string;
  readonly own: Pick<RequestCounts, 'failures' | 'requests'>;
  readonly baseline: Pick<RequestCounts, 'failures' | 'requests'>;
}

export interface FailedRequestCheck extends FailureEvidence {
  readonly change: CheckedChange;
}
