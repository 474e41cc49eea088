/**
 * Queries agents for problems that produce no status update. A task stays TASK_RUNNING when it reaches its pids or CPU
 * limit, its Docker Engine stops, or a neighbour saturates its disk.
 */
import { formatCountWithNoun } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { createAgentClient } from '../../client/agent-endpoint.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { suggestFailureRemedy } from '../../services/api/messages/failure-remedy.js';
import { type LabelledCause, parseLabelledCause } from '../../wire/failure-cause.js';
import { taskContainerId } from '../fields/entities/task-detail.js';
import {
  describeDiskNeighbour,
  describeLargestTraffic,
  describeReachedLimits,
  type IoDiagnosis,
} from '../fields/entities/task-io.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { withEvidence } from './explanation.js';

type Client = Pick<OperatorClient, 'accessToAgent' | 'find'>;

interface RunningWorkload {
  readonly name: string;
  readonly mem: number;
  readonly disk: number;
  /** The running tasks. Those that fail requests or checks come first. */
  readonly taskIds: readonly string[];
  /** Whether requests or health checks are failing. */
  readonly isFailing?: boolean;
  /** Whether the caller has advice, which a slow disk must not replace. */
  readonly hasAdvice?: boolean;
}

const MAX_TASKS = 20;
/** This exceeds the agent's own timeout for Docker Engine statistics. */
const AGENT_TIMEOUT_MS = 6_000;
const MIN_THROTTLED_SHARE = 0.75;
/** A task is busy if it uses its reservation, or most of the one core to which many runtimes are limited. */
const BUSY_CPUS = 0.8;
const THROTTLING_REMEDY =
  'If it is too slow, raise "limits.cpus" ("cpus" in Compose), or --cpus if it has no such limit.';
const SYMPTOMS: Readonly<Record<LabelledCause, string>> = {
  'host-memory': 'is short of memory',
  'pids-limit': 'could not start a process or thread',
  'docker-engine': 'may be down: its Docker engine is not responding',
};

/**
 * Explains the first problem that agents report for the workload's tasks, or returns undefined. Ignores agents that do
 * not respond or that deny access.
 */
export async function explainImpairedTasks(
  client: Client,
  workload: RunningWorkload,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const responses = await Promise.all(
    workload.taskIds.slice(0, MAX_TASKS).map((id) => queryAgent(client, id, false, signal).catch(() => undefined)),
  );
  const diagnoses = responses.filter((response) => response !== undefined);
  const findFirst = <Text>(describe: (one: IoDiagnosis) => Text) => diagnoses.map(describe).find(Boolean);
  const ofCause = explainCause(workload, diagnoses);
  const disk = findFirst((one) => describeDiskNeighbour(workload.name, one));
  const hasAdvice = workload.hasAdvice === true || ofCause?.first_step !== undefined;
  const explanation = withEvidence(
    ofCause ?? { summary: '' },
    disk && (hasAdvice ? `${disk.summary} ${disk.advice}` : { summary: disk.summary, first_step: disk.advice }),
    findFirst((one) => describeReachedLimits(workload.name, one)),
    workload.isFailing && diagnoses[0] && describeLargestTraffic(diagnoses[0]),
  );
  return explanation.summary === '' ? undefined : explanation;
}

function explainCause(workload: RunningWorkload, diagnoses: readonly IoDiagnosis[]): WhyExplanation | undefined {
  const results = diagnoses.flatMap(({ host, problem, throttled_share = 0 }) => {
    const cause = throttled_share >= MIN_THROTTLED_SHARE ? ('cpu-limit' as const) : parseLabelledCause(problem);
    return cause ? { cause, host } : [];
  });
  const found = results.find(({ cause }) => cause !== 'cpu-limit') ?? results[0];
  if (found === undefined) return undefined;
  const { cause, host } = found;
  // Throttling may be intended, so it does not replace the advice on anything else.
  if (cause === 'cpu-limit')
    return { summary: `A task of ${workload.name} on ${host} is throttled at its CPU limit. ${THROTTLING_REMEDY}` };
  return {
    summary: `A task of ${workload.name} on ${host} ${SYMPTOMS[cause]}.`,
    first_step: suggestFailureRemedy(cause, { ...workload, host }),
    commands: [sh`mesoctl agent show ${host}`],
  };
}

/** Describes what a task that fails requests or health checks is doing, if it is busy or waits for a server. */
export async function describeActivity(
  client: Client,
  { reservedCpus, taskId }: { readonly reservedCpus: number; readonly taskId: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  const found = await queryAgent(client, taskId, true, signal).catch(() => undefined);
  if (found === undefined) return undefined;
  const { awaited_peers = [], cpus = 0, host } = found;
  const peers = awaited_peers.map((one) => `${one.address} on ${formatCountWithNoun(one.connections, 'connection')}`);
  const clauses = [
    cpus > Math.min(reservedCpus, BUSY_CPUS) && `is busy, using ${cpus.toFixed(2)} CPUs with ${reservedCpus} reserved`,
    peers.length > 0 && `is waiting for a response from ${peers.join(', ')}`,
  ].filter(Boolean);
  return clauses.length === 0 ? undefined : `Its task on ${host} ${clauses.join(', and ')}.`;
}

async function queryAgent(client: Client, taskId: string, activity: boolean, signal: AbortSignal) {
  const { matches: [match] = [] } = await client.find({ kind: 'TASKS', reference: taskId, limit: 1 }, { signal });
  const container_id = match && taskContainerId(match);
  const agent = match?.agent;
  if (container_id === undefined || agent?.ip === undefined || agent.port === undefined) return undefined;
  const connection = createAgentClient(
    client,
    { agentId: agent.agent_id.value, host: agent.ip, port: agent.port },
    { timeoutMs: AGENT_TIMEOUT_MS },
  );
  try {
    const container_usage = { container_id, activity, diagnose: true };
    const response = await connection.callExtension({ type: 'CONTAINER_USAGE', container_usage }, signal);
    return { ...response, host: agent.hostname ?? agent.ip };
  } finally {
    connection.close();
  }
}
