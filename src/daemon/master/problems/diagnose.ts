/** Assigns each symptom to the first cause that matches. It compares identifiers, never message text. Pure. */

import { groupBy } from '../../../base/group-by.js';
import type { RoleUsage } from '../../../offers/allocator/allocator.js';
import type { Problem, Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { findMachineCauses, type MachineCauses } from './machines.js';
import type { Observation } from './observation.js';
import { explainQuota, findLimitingRole } from './quotas.js';
import { traceToUnansweredPorts } from './reachability.js';
import { compareSeverity } from './render.js';

interface Causes extends MachineCauses {
  /** The problems of agents on which launches fail, keyed by `failingKeyOf`. */
  readonly failing: ReadonlyMap<string, Problem>;
  /** The ids of the subjects with a task that does not start or stop. */
  readonly hanging: ReadonlySet<string>;
  readonly roles: ReadonlyMap<string, RoleUsage>;
}

/**
 * If a workload starts waiting for resources within this time of losing a task, it is assumed to be replacing that
 * task.
 */
const REPLACEMENT_SECONDS = 600;
/** How long the scheduler may take to report that the replacement of a lost task fits nowhere. */
const PLACEMENT_SECONDS = 15;
const HANGING_CODES = ['not-started', 'not-stopped'];
const CUT_OFF_ID = 'connections';
/** Connections that begin to fail within this time of each other are assumed to have one cause. */
const CUT_OFF_SECONDS = 60;

export function diagnose(observation: Observation, reported: readonly Symptom[]): Problem[] {
  const { view } = observation;
  const machines = findMachineCauses(observation);
  const current = withHistory(
    observation,
    [...reported, ...listAwaitingPlacement(observation, reported)].map((symptom) => markPlanned(machines, symptom)),
  );
  // Drop the symptoms of failing agents that are deactivated, because the operator has already handled those agents.
  const symptoms = traceToUnansweredPorts(view, current)
    .filter((symptom) => !isOfFailingAgent(symptom) || !view.deactivatedAgents.has(symptom.subject.id))
    .sort(
      (a, b) => compareSeverity(a, b) || Number(isOfFailingAgent(b)) - Number(isOfFailingAgent(a)) || a.since - b.since,
    );
  const causes: Causes = {
    ...machines,
    failing: new Map(
      symptoms
        .filter(isOfFailingAgent)
        .map((one) => [failingKeyOf(one.subject.id, one.role), describeFailingAgent(one)]),
    ),
    hanging: new Set(symptoms.filter(({ code }) => HANGING_CODES.includes(code)).map(({ subject }) => subject.id)),
    roles: new Map(symptoms.some(({ waiting }) => waiting) ? view.roles().map((role) => [role.name, role]) : []),
  };
  const problems = new Map([...causes.listed].map((problem) => [problem.id, problem]));
  const cutOff = findCutOffApps(
    observation,
    symptoms.filter((one) => one.connections_fail && !one.shared_cause && !findAgentCause(causes, one)),
  );
  const assigned = symptoms.map((symptom) => ({
    symptom,
    problem:
      findAgentCause(causes, symptom) ??
      (cutOff.has(symptom) ? describeCutOff(symptom) : findOtherCause(causes, symptom)),
  }));
  for (const [id, group] of groupBy(assigned, ({ problem }) => problem.id)) {
    const [{ problem }] = group;
    const own = group.map(({ symptom }) => symptom);
    const usage = problem.cause === 'QUOTA' ? causes.roles.get(problem.subject.id) : undefined;
    problems.set(id, { ...problem, ...(usage && explainQuota(usage, own)), symptoms: own });
  }
  return [...problems.values()];
}

/**
 * Returns the previous symptoms of apps that have just lost a task and are missing from `reported`. These apps are
 * still down, but the scheduler reports nothing at first, because it treats the replacement as a normal start.
 */
function listAwaitingPlacement({ before, now, view }: Observation, reported: readonly Symptom[]): Symptom[] {
  const ids = new Set(reported.map(({ id }) => id));
  return [...before.values()]
    .flatMap(({ cause, symptoms = [] }) => (cause === 'MACHINE' ? symptoms : []))
    .filter(({ framework_id, id, subject }) => {
      const loss = ids.has(id) ? undefined : view.taskEvidence.losses.get(`${framework_id}${subject.id}`);
      return (
        loss !== undefined && Math.abs(now - loss.at) < PLACEMENT_SECONDS && view.unreachableAgents.has(loss.agentId)
      );
    });
}

function markPlanned({ planned }: MachineCauses, symptom: Symptom): Symptom {
  const { agent_ids = [], failed_agent_id, waiting } = symptom;
  const hasOtherCause = failed_agent_id !== undefined || waiting !== undefined;
  const isPlanned = !hasOtherCause && agent_ids.length > 0 && agent_ids.every((id) => planned.has(id));
  return isPlanned ? { ...symptom, severity: 'WARNING', planned: true } : symptom;
}

/**
 * Enriches each symptom from earlier evaluations and task failures. A symptom with unchanged severity keeps its
 * original start time, which a crash loop would otherwise reset. A waiting symptom without agents gets the unreachable
 * agent on which its task last ran. Any unavailable image registry is also added.
 */
function withHistory({ before, now, view }: Observation, symptoms: readonly Symptom[]): Symptom[] {
  const known = new Map([...before.values()].flatMap((problem) => problem.symptoms ?? []).map((one) => [one.id, one]));
  return symptoms.map((symptom) => {
    const { framework_id, id, severity, since, subject, task_id, waiting } = symptom;
    const earlier = known.get(id);
    // Find the agent on which the app lost its task. The scheduler no longer reports that agent, but its loss may be
    // why the replacement cannot be placed.
    const loss = view.taskEvidence.losses.get(`${framework_id}${subject.id}`);
    const former = loss && Math.abs(since - loss.at) <= REPLACEMENT_SECONDS ? [loss.agentId] : earlier?.agent_ids;
    // Requests count as failing for some minutes after the instances of a lost agent have been replaced.
    const isAftermath = symptom.code.startsWith('requests-') && now - since <= REPLACEMENT_SECONDS;
    return {
      ...symptom,
      ...((waiting || isAftermath) &&
        !symptom.agent_ids?.length && { agent_ids: former?.filter((one) => view.unreachableAgents.has(one)) }),
      since: earlier?.severity === severity ? Math.min(earlier.since, since) : since,
      registry:
        view.taskEvidence.registries.get(`${framework_id}/${task_id}`) ??
        (earlier?.task_id === task_id ? earlier?.registry : undefined),
    };
  });
}

function isOfFailingAgent({ code }: Symptom): boolean {
  return code === 'launches-failing';
}

/**
 * Returns the key for an agent on which the launches of `role` fail, or of all roles if `role` is omitted. Roles are
 * tracked separately, because one role's failures may be caused by its own task definitions.
 */
function failingKeyOf(agentId: string, role = ''): string {
  return `${agentId}/${role}`;
}

function findAgentCause(
  { blocked, failing, full, hanging, lost, stuck }: Causes,
  symptom: Symptom,
): Problem | undefined {
  const {
    agent_ids = [],
    code,
    failed_agent_id,
    failed_at_launch,
    registry,
    role,
    subject,
    task_id,
    uses_bridge,
  } = symptom;
  const find = (causes: ReadonlyMap<string, Problem>, ids: readonly string[]) =>
    ids.map((id) => causes.get(id)).find(Boolean);
  const all = failed_agent_id === undefined ? agent_ids : [...agent_ids, failed_agent_id];
  // Ignore `failed_agent_id` here: losing an agent does not explain an earlier task failure on that agent.
  const machine = find(lost, agent_ids);
  if (machine !== undefined || registry !== undefined) return machine;
  // A stuck agent explains neither failures nor failing checks, because its running tasks are unaffected.
  const isShortage = code === 'down' || code === 'degraded';
  const mayHang = HANGING_CODES.includes(code) || (isShortage && (task_id === undefined || hanging.has(subject.id)));
  const stuckAgent = mayHang && failed_agent_id === undefined ? find(stuck, agent_ids) : undefined;
  if (stuckAgent !== undefined) return find(full, agent_ids) ?? stuckAgent;
  if (failed_at_launch === true) {
    const keys = all.flatMap((id) => [failingKeyOf(id), failingKeyOf(id, role)]);
    return find(full, all) ?? find(failing, keys);
  }
  return find(full, all) ?? (uses_bridge === true ? find(blocked, all) : undefined);
}

/**
 * Returns the symptoms of the apps whose connections from the ingress began to fail together. An app stays in the group
 * until it recovers, so that a partial recovery does not open another problem.
 */
function findCutOffApps({ before }: Observation, failing: readonly Symptom[]): ReadonlySet<Symptom> {
  const members = new Set(before.get(CUT_OFF_ID)?.symptoms?.map(({ id }) => id));
  const sorted = failing.toSorted((a, b) => a.since - b.since);
  const isNear = (one: Symptom, other?: Symptom) => other && Math.abs(one.since - other.since) <= CUT_OFF_SECONDS;
  return new Set(
    sorted.filter((one, at) => members.has(one.id) || isNear(one, sorted[at - 1]) || isNear(one, sorted[at + 1])),
  );
}

function describeCutOff({ severity, since }: Symptom): Problem {
  const title = 'connections from the ingress to several apps fail';
  return { id: CUT_OFF_ID, cause: 'OTHER', subject: { kind: 'apps', id: 'apps' }, severity, since, title };
}

function findOtherCause({ roles }: Causes, symptom: Symptom): Problem {
  const { deployment, id, project, registry, severity, since, subject, title } = symptom;
  const shared = (cause: Problem['cause'], kind: string, name: string, text: string): Problem => ({
    id: `${cause.toLowerCase()}/${name}`,
    cause,
    subject: { kind, id: name },
    severity,
    since,
    title: `${kind} ${name} ${text}`,
  });
  const known = symptom.shared_cause;
  if (known !== undefined)
    return { ...known, id: `${known.subject.kind}/${known.subject.id}`, cause: 'OTHER', severity, since };
  if (registry !== undefined) {
    const text =
      'Check that the registry runs, that the agents reach it, and its rate limit. Apps then start at their next attempt. Repeat the deployments and runs that have failed.';
    return { ...shared('REGISTRY', 'registry', registry, 'is unavailable'), advice: { text } };
  }
  const limiting = findLimitingRole(roles, symptom);
  if (limiting !== undefined) return shared('QUOTA', 'role', limiting.name, 'has reached its quota limit');
  if (deployment !== undefined && project !== undefined)
    return shared('RELEASE', 'project', project, 'has a failing release');
  // Use the same id for OTHER and RELEASE, so that a change of cause updates the problem instead of resolving it and
  // opening another.
  return { id, cause: deployment === undefined ? 'OTHER' : 'RELEASE', subject, severity, since, title };
}

function describeFailingAgent({ advice, severity, since, subject, title }: Symptom): Problem {
  return { id: `launches/${subject.id}`, cause: 'LAUNCHES', subject, severity, since, title, advice };
}
