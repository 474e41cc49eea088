/** Finds missing masters and a missing scheduler. Pure. */

import { formatCountWithNoun } from '../../../base/text/format.js';
import type { RaftMemberView } from '../../../raft/node/protocol.js';
import type { Problem } from '../../../wire/gen/mesoctl-problems.js';
import { GRACE_SECONDS, type Observation } from './observation.js';

export function findMissingMasters({ now, onsets }: Observation, members: readonly RaftMemberView[]): Problem[] {
  const voters = members.filter(({ role }) => role === 'voter');
  const missing = voters.filter(
    ({ isConnected, isSelf, silentMs = 0 }) => !isSelf && (!isConnected || silentMs >= GRACE_SECONDS * 1000),
  );
  const spare = Math.ceil(voters.length / 2) - 1 - missing.length;
  const outlook =
    spare > 0
      ? `The cluster tolerates ${formatCountWithNoun(spare, 'more failure')}`
      : 'If another master fails, the cluster has no leader';
  return missing
    .map(
      ({ address, name, silentMs = 0 }): Problem => ({
        id: `master/${name}`,
        cause: 'MASTER',
        subject: { kind: 'master', id: name },
        severity: 'CRITICAL',
        title: `master ${name} is unreachable`,
        since: onsets.of(`master/${name}`, now - silentMs / 1000),
        reason: `the leader gets no response from ${address}. ${outlook}.`,
        advice: {
          text: 'Check that machine and its network, and start its master with the same work directory. If its disk is lost, replace it with master remove and master add.',
          commands: ['mesoctl master list'],
        },
      }),
    )
    .filter(({ since }) => now - since >= GRACE_SECONDS);
}

export function describeMissingScheduler({ now, onsets }: Observation): Problem[] {
  const problem: Problem = {
    id: 'scheduler',
    cause: 'MASTER',
    subject: { kind: 'scheduler', id: 'scheduler' },
    severity: 'CRITICAL',
    title: 'the scheduler is missing, so the state of apps and jobs is unknown',
    since: onsets.of('scheduler', now),
    reason: 'no scheduler is connected to the leader. Tasks keep running, but none is started or replaced.',
    advice: {
      text: "Look for the scheduler's error in the leader's log (journalctl -u mesoctl-master). Restart a master with --services, or the standalone scheduler.",
    },
  };
  return now - problem.since >= GRACE_SECONDS ? [problem] : [];
}
