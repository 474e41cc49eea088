/** A change of an agent's state as the web UI and `top` request it, and the command that makes the same change. Pure. */
import { sh } from '../../../base/text/shell-word.js';

/** The default of `agent drain --deadline`. */
export const DEFAULT_DRAIN_DEADLINE = '10mins';

export type AgentChangeKind = 'drain' | 'deactivate' | 'reactivate' | 'gone';

/** The optional fields are the flags of `agent drain` and `agent gone`. */
export interface AgentChangeRequest {
  readonly agentId: string;
  readonly kind: AgentChangeKind;
  readonly now?: boolean | undefined;
  readonly deadline?: string | undefined;
  readonly maxGrace?: string | undefined;
  readonly poweredOff?: boolean | undefined;
}

/** The result of the command's `--dry-run`. */
export interface AgentChangePreview {
  readonly name: string;
  /** Full sentences about the apps that will be down. */
  readonly outages: readonly string[];
  readonly warnings: readonly string[];
  /** Full sentences about what happens to the agent and its tasks. */
  readonly steps: readonly string[];
  /** Whether a drain waits for apps or jobs before it kills the remaining tasks. */
  readonly waits: boolean;
  /** Whether the warnings say that a drain cannot move apps first. */
  readonly cannotMoveApps: boolean;
  /** Whether an agent that is marked gone has volumes that `poweredOff` would release. */
  readonly hasNetworkVolumes?: boolean | undefined;
}

export function agentChangeCommand({ agentId, deadline, kind, maxGrace, now, poweredOff }: AgentChangeRequest): string {
  const wait = deadline === undefined ? [] : ['--deadline', deadline];
  const grace = maxGrace === undefined ? [] : ['--max-grace', maxGrace];
  return sh`mesoctl agent ${kind} ${[agentId, ...(now === true ? ['--now'] : wait), ...grace, ...(poweredOff === true ? ['--powered-off'] : [])]}`;
}
