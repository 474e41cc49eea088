/** Describes why an agent cannot start tasks. Pure. */
import type { RestartBlocker } from '../../records/reservations.js';

const AGENT_OBSTACLES: Readonly<Record<RestartBlocker['obstacle'], string>> = {
  absent: 'is not in the cluster',
  away: 'is unreachable',
  draining: 'is drained or deactivated',
  maintenance: 'is in maintenance, or about to be',
  unsupported: 'lacks a feature that the definition needs',
};

/**
 * Returns a phrase to follow an agent's name, such as `is unreachable`. `full` is its exhausted host resource, if any.
 */
export function describeAgentObstacle(obstacle: RestartBlocker['obstacle'], full: string | undefined): string {
  return obstacle === 'draining' && full !== undefined ? `is full (${full})` : AGENT_OBSTACLES[obstacle];
}
