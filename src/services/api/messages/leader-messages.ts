/** Explains a leader name that leads to no member. The problem list and `why app` share these texts. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import type { LeaderVacancy } from '../../records/instances.js';
import type { Advice } from '../../records/verdict.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { leaderNameOf } from '../../spec/members.js';

/** Returns the cause as a clause, and the advice. */
export function explainVacancy(spec: AppSpec, { passing }: LeaderVacancy): { cause: string; advice: Advice } {
  const commands = [sh`mesoctl app logs ${spec.id.slice(1)}`];
  const refusal = `${leaderNameOf(spec)} refuses connections, because`;
  if (passing.length > 1)
    return {
      cause: `${refusal} ${passing.join(' and ')} pass the leader check at the same time`,
      advice: {
        text: `Verify that only the leader answers ${spec.leader?.path} with success. If several members consider themselves the leader, check the network between them.`,
        commands,
      },
    };
  return {
    cause: `${refusal} no member passes the leader check`,
    advice: {
      text: `Check the logs for why the members elect no leader, and verify that the leader answers ${spec.leader?.path} with success.`,
      commands,
    },
  };
}
