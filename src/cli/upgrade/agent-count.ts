/** Formatting that the upgrade decision and its report share. */
import { formatCount } from '../../base/text/format.js';

/** Formats an agent count, such as `1 agent` or `50,000 agents`. */
export function formatAgentCount(count: number): string {
  return count === 1 ? '1 agent' : `${formatCount(count)} agents`;
}
