/** Words that judgement and report share. Pure. */
import { formatCount } from '../../base/text/format.js';

/** `1 agent`, `50,000 agents` */
export function agentsText(count: number): string {
  return count === 1 ? '1 agent' : `${formatCount(count)} agents`;
}
