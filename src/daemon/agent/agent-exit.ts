/** Converts the core's exit reason into the result for the agent's caller, with suggested fixes. */
import { MesoError } from '../../base/error.js';
import type { AgentExit } from './agent-handle.js';
import type { AgentCoreExit } from './core/protocol.js';

export function toAgentExit(end: AgentCoreExit, workDir: string): AgentExit {
  switch (end.kind) {
    case 'duplicate':
      return {
        kind: 'failed',
        error: new MesoError('AGENT_REFUSED', end.message, {
          suggestions: [
            `another --work-dir, empty, if ${workDir} is a copy: this is a new agent then`,
            'stop the other one, if it should not be there',
          ],
        }),
      };
    case 'failed':
      return { kind: 'failed', error: new MesoError('AGENT_REFUSED', end.message) };
    default:
      return end;
  }
}
