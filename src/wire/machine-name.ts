/** The names by which messages and views refer to an agent's machine. Pure. */
import { isHostname } from '../base/text/hostname.js';
import type { Agent } from './gen/mesoctl-api.js';

const DEFAULT_AGENT_PORT = 5051;

/**
 * Returns an agent's name in problems, notifications and explanations: its advertised hostname, or else its ID. The
 * machine's own name is unsuitable, because it is not unique, and neither schedulers nor a new leader know it.
 */
export function agentNameOf(id: string, info: Pick<Agent, 'hostname'> | undefined): string {
  return info?.hostname || id;
}

/**
 * Returns undefined for a name that is invalid, identifies no machine, or could be mistaken for an address. The result
 * is in lower case, so it never equals an agent ID.
 */
export function parseMachineName(reported = ''): string | undefined {
  return isHostname(reported) && !/^localhost(\.|$)|^[\d.]+$/i.test(reported) ? reported.toLowerCase() : undefined;
}

/**
 * Returns an agent's display name: `node@10.0.0.2`, or `node@10.0.0.2:5052` if its port is not the default. Undefined
 * if the agent has no machine name.
 */
export function qualifiedMachineName({
  hostname = '',
  machine_name,
  port = DEFAULT_AGENT_PORT,
}: Pick<Agent, 'hostname' | 'machine_name' | 'port'>): string | undefined {
  if (machine_name === undefined) return undefined;
  if (port === DEFAULT_AGENT_PORT) return `${machine_name}@${hostname}`;
  return `${machine_name}@${hostname.includes(':') ? `[${hostname}]` : hostname}:${port}`;
}
