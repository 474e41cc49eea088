/** What the operations on an agent need from their caller. */
import { MesoError } from '../../../base/error.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import type { MasterSession } from '../session.js';

export interface AgentSession extends MasterSession<'call' | 'callExtension' | 'check' | 'find' | 'watch'> {
  /** Returns the current time in Unix milliseconds. */
  readonly nowMs: () => number;
}

/** A line of a plan, or of the report of a drain. */
export interface Notice {
  readonly text: string;
  readonly isWarning: boolean;
}

export type NoticeListener = (notice: Notice) => void;

export function warning(text: string): Notice {
  return { text, isWarning: true };
}

export function note(text: string): Notice {
  return { text, isWarning: false };
}

/** Reads the agent with exactly this ID. FIND also matches prefixes, so it returns `S10` once `S1` has been removed. */
export async function fetchAgent({ client }: AgentSession, id: string, signal: AbortSignal): Promise<Agent> {
  const { matches = [] } = await client.find({ kind: 'AGENTS', reference: id, limit: 1 }, { signal });
  const agent = matches[0]?.agent;
  if (agent?.agent_id.value === id) return agent;
  throw new MesoError('NOT_FOUND', `agent "${id}" not found.`, {
    details: { reference: id },
    suggestions: ['mesoctl agent list'],
  });
}
