/** Loads the members that a job's page lists: the first ranks of a gang, or the first failed and active indexes of an array. */

import type { ServicesClient } from '../../services/api/services-client.js';
import type { Run, RunMember } from '../../services/records/jobs.js';

const MAX_RANKS = 100;
const MAX_FAILED = 50;
const MAX_ACTIVE = 20;

export class RunMemberLoader {
  /** Finding the failed indexes can read the whole array, so the result is cached until their number changes. */
  #failed: { readonly key: string; readonly members: readonly RunMember[] } | undefined;

  async load(
    services: Pick<ServicesClient, 'runMembers'>,
    run: Run | undefined,
    signal: AbortSignal,
  ): Promise<readonly RunMember[]> {
    if (run?.members === undefined) return [];
    if (run.spec.run.nodes !== undefined) return services.runMembers(run, { first: MAX_RANKS }, signal);
    const key = `${run.id} ${run.members.failed}`;
    const first = Math.min(MAX_FAILED, run.members.failed);
    if (this.#failed?.key !== key)
      this.#failed = { key, members: await services.runMembers(run, { first, state: 'failed' }, signal) };
    return [
      ...this.#failed.members,
      ...(await services.runMembers(run, { first: MAX_ACTIVE, state: 'active' }, signal)),
    ];
  }
}
