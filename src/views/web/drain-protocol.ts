/** The part of the web UI protocol (`protocol.ts`) for draining agents and other changes of their state. Types only. */
import type { AgentChangePreview, AgentChangeRequest } from '../operations/agents/agent-request.js';

export type DrainRequest =
  | ({ readonly ask: 'previewAgentChange' } & AgentChangeRequest)
  /** A drain that cannot move apps first is refused, unless the user has seen that warning (`acceptsUnmovedApps`). */
  | ({ readonly ask: 'changeAgent'; readonly acceptsUnmovedApps: boolean } & AgentChangeRequest)
  | { readonly ask: 'drainProgress'; readonly agentId: string };

export interface DrainProgress {
  readonly agentId: string;
  /** The latest drain that the serving master has run. It knows nothing of those of other masters or of commands. */
  readonly drain: ServedDrain | null;
  /** Whether the scheduler is moving instances off the agent, whichever drain asked for that. */
  readonly isMoving: boolean;
  /** One line for each app or job that is delayed or cannot move. Empty if the user may not drain agents. */
  readonly obstacles: readonly string[];
}

/** Times are in Unix seconds. */
export type ServedDrain = { readonly warnings: readonly string[] } & (
  | { readonly state: 'waiting'; readonly awaited: string; readonly deadlineAt: number }
  | { readonly state: 'accepted'; readonly endedAt: number }
  | { readonly state: 'failed'; readonly endedAt: number; readonly reason: string }
);

export interface DrainResponses {
  readonly previewAgentChange: AgentChangePreview;
  /** A message for the user. */
  readonly changeAgent: string;
  readonly drainProgress: DrainProgress;
}
