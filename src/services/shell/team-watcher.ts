/**
 * Follows the leading master's teams. It has its own stream, because a master of an earlier release refuses any
 * subscription that names the kind TEAMS.
 */
import { MesoError } from '../../base/error.js';
import { pause } from '../../base/system/pause.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { NO_TEAMS, type Teams } from '../../security/rules/teams.js';
import type { Team } from '../../wire/gen/mesoctl-teams.js';

type Operator = Pick<OperatorClient, 'watch'>;

const RETRY_MS = 1_000;

/** Passes all teams to `onTeams` after each connection and change, until the signal aborts. Rejects if the masters deny access. */
export async function watchTeams(
  operator: Operator,
  signal: AbortSignal,
  onTeams: (teams: Teams) => void,
): Promise<void> {
  while (!signal.aborted) {
    try {
      await follow(operator, signal, onTeams);
    } catch (error) {
      if (!(error instanceof MesoError) || error.code !== 'BAD_INPUT') throw error;
      // The leader is too old to support TEAMS. It could not lead if a team had ever been stored, so there are none.
      onTeams(NO_TEAMS);
    }
    await pause(RETRY_MS, signal);
  }
}

async function follow(operator: Operator, signal: AbortSignal, onTeams: (teams: Teams) => void): Promise<void> {
  const teams = new Map<string, Team>();
  let isComplete = false;
  for await (const event of operator.watch({ kinds: ['TEAMS'] }, signal, { waitForMaster: true })) {
    if (event.type === 'DISCONNECTED' || event.type === 'HEARTBEAT') continue;
    if (event.type === 'SUBSCRIBED') teams.clear();
    isComplete = event.type === 'SNAPSHOT_END' || (isComplete && event.type !== 'SUBSCRIBED');
    for (const name of event.teams_updated?.removed ?? []) teams.delete(name);
    for (const team of (event.snapshot ?? event.teams_updated)?.teams ?? []) teams.set(team.name, team);
    if (isComplete) onTeams(new Map(teams));
  }
}
