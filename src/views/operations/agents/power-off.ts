/** Implements `agent gone --powered-off`, which releases the network volumes of a machine on the operator's word. */
import { MesoError } from '../../../base/error.js';
import { shortId } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { type AgentSession, fetchAgent } from './agent-session.js';

export interface PowerOffOptions {
  /** Resolves to undefined if the cluster runs no services. */
  findScheduler(): Promise<Pick<ServicesClient, 'powerOff' | 'volumes'> | undefined>;
  /** True if the masters no longer know the agent, so that only its volumes remain to be released. */
  readonly isAlreadyGone?: boolean | undefined;
}

const DISCONNECTED_STATES: readonly Agent['state'][] = ['DISCONNECTED', 'RECOVERED', 'UNREACHABLE'];

/** Rejects unless the scheduler would release the agent's volumes. It is called first, because marking the agent gone is final. */
export async function checkPowerOff(agent: Agent, options: PowerOffOptions, session: AgentSession): Promise<void> {
  const name = agent.hostname || agent.agent_id.value;
  // Marking the agent gone disconnects it, so the scheduler could no longer notice that its machine is running.
  if (!DISCONNECTED_STATES.includes(agent.state))
    throw new MesoError(
      'REFUSED',
      `cannot use --powered-off: ${name} is still connected to the masters. If its machine is off, wait until the agent is unreachable. Otherwise drain it, which moves its volumes`,
      {
        suggestions: [sh`mesoctl agent show ${agent.agent_id.value}`, sh`mesoctl agent drain ${agent.agent_id.value}`],
      },
    );
  await readVolumes(options, session);
}

/**
 * Finds the agent of stranded volumes by its host or ID. It takes precedence over the masters' lookup, because a
 * replacement may have the same host name. Throws AMBIGUOUS if several such agents have that name.
 */
export async function findStrandedAgent(
  reference: string,
  options: PowerOffOptions,
  session: AgentSession,
): Promise<{ readonly agent: Agent; readonly isAlreadyGone: boolean } | undefined> {
  const matches = (await readVolumes(options, session)).filter(
    ({ agentId, host, storage }) =>
      storage?.state === 'stranded' && [agentId, shortId(agentId), host].includes(reference),
  );
  const [first] = matches;
  if (first === undefined) return undefined;
  const ids = [...new Set(matches.map(({ agentId }) => agentId))];
  if (ids.length > 1)
    throw new MesoError(
      'AMBIGUOUS',
      `"${reference}" matches ${ids.length} agents with stranded volumes: ${ids.join(' · ')}.`,
      { suggestions: ['the full id'] },
    );
  try {
    const agent = await withinTimeout(session.timeoutMs, 'the agent', (signal) =>
      fetchAgent(session, first.agentId, signal),
    );
    return { agent, isAlreadyGone: false };
  } catch (error) {
    if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
    return {
      agent: { agent_id: { value: first.agentId }, hostname: first.host, state: 'UNREACHABLE' },
      isAlreadyGone: true,
    };
  }
}

/** Releases the volumes of an agent that is gone. It is safe to repeat. */
export async function sendPowerOff(
  { agent_id: { value: id }, hostname }: Agent,
  options: PowerOffOptions,
  { timeoutMs }: AgentSession,
): Promise<void> {
  try {
    await withinTimeout(timeoutMs, 'the built-in scheduler', async (signal) =>
      (await requireScheduler(options)).powerOff(id, signal),
    );
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    throw new MesoError(
      error.code,
      `${hostname || id} is marked gone, but its volumes may still be stranded: ${error.message}`,
      {
        cause: error,
        suggestions: [sh`mesoctl agent gone ${id} --powered-off`],
      },
    );
  }
}

async function readVolumes(options: PowerOffOptions, { timeoutMs }: AgentSession) {
  const { mayPowerOff, volumes } = await withinTimeout(timeoutMs, 'the built-in scheduler', async (signal) =>
    (await requireScheduler(options)).volumes(signal),
  );
  if (mayPowerOff === undefined)
    throw new MesoError(
      'REFUSED',
      'cannot use --powered-off: the built-in scheduler runs an earlier version without storage classes. Omit the flag, or upgrade all masters',
    );
  if (!mayPowerOff)
    throw new MesoError('NOT_ALLOWED', 'cannot use --powered-off: level admin is required', {
      suggestions: ['mesoctl whoami'],
    });
  return volumes;
}

async function requireScheduler(options: PowerOffOptions) {
  const scheduler = await options.findScheduler();
  if (scheduler !== undefined) return scheduler;
  throw new MesoError(
    'REFUSED',
    'cannot use --powered-off: no built-in scheduler is running. Check the masters, or omit the flag',
  );
}
