/**
 * Converts a validated document into a simulator scenario: names framework copies, inserts traces and checks
 * cross-field constraints. The caller reads the files.
 */
import { isRejection } from '../../../base/rejection.js';
import { Resources } from '../../../offers/resources/resources.js';
import { priorityOf } from '../../../services/spec/priority.js';
import type { Distribution } from '../../../simulator/distribution.js';
import type { Partition } from '../../../simulator/partitions.js';
import type {
  AgentGroup,
  FrameworkSpec,
  JobArrivalPattern,
  RecordedJob,
  RolePolicy,
  Scenario,
} from '../../../simulator/scenario.js';
import type { TraceRow } from './recorded-trace.js';
import { type FieldPath, type ScenarioIssue, type ScenarioSource, scenarioError } from './scenario-error.js';
import type { ScenarioDocument, TaskDurationDistribution, TasksPerJobSpec } from './scenario-schema.js';

type FrameworkDocument = ScenarioDocument['frameworks'][number];

/** Rows of the trace files, keyed by the paths in the document. */
export type TraceRowsByPath = ReadonlyMap<string, readonly TraceRow[]>;

export interface BuiltScenario {
  readonly scenario: Scenario;
  readonly description: string | undefined;
  /** Static partitions to compare against. Empty if there is no comparison. */
  readonly partitions: readonly Partition[];
  readonly comparesClaims: boolean;
}

/** Number of samples in a series if `sample_interval` is not set. */
const DEFAULT_POINTS = 240;
const MAX_POINTS = 100_000;

/** Throws BAD_INPUT with the paths of the invalid fields. */
export function buildScenario(
  document: ScenarioDocument,
  traces: TraceRowsByPath,
  source: ScenarioSource,
): BuiltScenario {
  const issues: ScenarioIssue[] = [];
  const reportIssue = (path: FieldPath, message: string) => issues.push({ path, message });
  const { duration, sample_interval = duration / DEFAULT_POINTS } = document;
  if (duration / sample_interval > MAX_POINTS)
    reportIssue(['sample_interval'], `produces more than ${MAX_POINTS} samples; use a longer interval`);
  const agents = document.agents.map(agentGroup);
  reportDuplicateNames(agents, 'agents', reportIssue);
  const specs = document.frameworks.map((framework, i) => checked(framework, i, reportIssue));
  const frameworks = specs.flatMap((framework, i) => frameworkSpecs(framework, traces, ['frameworks', i], reportIssue));
  reportDuplicateNames(frameworks, 'frameworks', reportIssue);
  const partitions = partitionsOf(document, frameworks, reportIssue);
  const policies = policiesOf(document, reportIssue);
  if (document.compare_claims && !frameworks.some(({ isBuiltin }) => isBuiltin))
    reportIssue(['compare_claims'], 'no framework makes claims; set scheduler.builtin for at least one');
  if (issues.length > 0) throw scenarioError(issues, source);
  const scenario = {
    name: document.name ?? 'scenario',
    seed: document.seed,
    durationMs: duration,
    sampleMs: sample_interval,
    agents,
    roles: rolePolicies(document),
    frameworks,
    policies,
  };
  return { scenario, description: document.description, partitions, comparesClaims: document.compare_claims };
}

type ReportIssue = (path: FieldPath, message: string) => void;

function agentGroup({ name, count, resources, attributes }: ScenarioDocument['agents'][number], i: number): AgentGroup {
  return { name: name ?? (i === 0 ? 'agent' : `agent-${i + 1}`), count, resources, attributes: attributes ?? [] };
}

function reportDuplicateNames(
  items: readonly { readonly name: string }[],
  field: 'agents' | 'frameworks',
  reportIssue: ReportIssue,
): void {
  const seen = new Set<string>();
  for (const { name } of items) {
    if (seen.has(name)) reportIssue([field], `duplicate name "${name}"`);
    seen.add(name);
  }
}

function checked(framework: FrameworkDocument, i: number, reportIssue: ReportIssue): FrameworkDocument {
  const path = ['frameworks', i];
  const { arrivals, jobs, scheduler, start, end } = framework;
  const isBacklog = arrivals === undefined || arrivals.backlog === true;
  if (isBacklog && scheduler.locality !== undefined)
    reportIssue([...path, 'arrivals'], 'locality requires finite jobs; use back_to_back or poisson arrivals');
  if (isBacklog && (jobs.tasks !== undefined || jobs.stages > 1))
    reportIssue([...path, 'jobs'], 'backlog arrivals do not support finite jobs; use back_to_back');
  if (end !== undefined && end <= start) reportIssue([...path, 'end'], 'must be later than start');
  checkBuiltin(framework, isBacklog, (field, message) => reportIssue([...path, ...field], message));
  return framework;
}

function checkBuiltin({ jobs, scheduler }: FrameworkDocument, isBacklog: boolean, reportIssue: ReportIssue): void {
  const { builtin, hold, latency, locality, suppress } = scheduler;
  if (builtin && (hold > 0 || latency > 0 || locality !== undefined || !suppress))
    reportIssue(['scheduler'], 'builtin cannot be combined with hold, latency, locality or suppress; remove them');
  if (!jobs.gang) return;
  if (!builtin) reportIssue(['jobs', 'gang'], 'only the built-in scheduler runs gangs; set scheduler.builtin');
  if (isBacklog) reportIssue(['arrivals'], 'gangs require finite jobs; use back_to_back or poisson arrivals');
  if (jobs.parallelism !== undefined)
    reportIssue(['jobs', 'parallelism'], 'all tasks of a gang run at once; remove it');
}

function frameworkSpecs(
  framework: FrameworkDocument,
  traces: TraceRowsByPath,
  path: FieldPath,
  reportIssue: ReportIssue,
): readonly FrameworkSpec[] {
  const { name, count, jobs, scheduler, tasks } = framework;
  const spec: Omit<FrameworkSpec, 'name'> = {
    group: name,
    role: framework.role ?? name,
    capabilities: framework.capabilities,
    startMs: framework.start,
    endMs: framework.end ?? Number.POSITIVE_INFINITY,
    taskResources: tasks.resources,
    taskLengthMs: distributionOf(tasks.length, traces),
    timeoutMs: tasks.timeout,
    graceMs: tasks.grace,
    priority: scheduler.builtin ? priorityOf(tasks) : tasks.priority,
    isPreemptible: tasks.preemptible,
    isLongRunning: tasks.long_running,
    isBuiltin: scheduler.builtin,
    jobs: {
      isGang: jobs.gang,
      tasks: distributionOf(jobs.tasks ?? { constant: 1 }, traces),
      stages: jobs.stages,
      parallelism: jobs.parallelism ?? Number.POSITIVE_INFINITY,
    },
    arrivals: arrivalsOf(framework, traces),
    scheduler: {
      filterMs: scheduler.decline_filter,
      latencyMs: scheduler.latency,
      holdMs: scheduler.hold,
      suppresses: scheduler.suppress,
      locality: localityOf(scheduler.locality),
    },
  };
  if (framework.role === undefined && count > 1 && name.includes('/'))
    reportIssue([...path, 'name'], 'a name with a slash needs a role');
  return Array.from({ length: count }, (_, i) => ({ ...spec, name: count === 1 ? name : `${name}-${i + 1}` }));
}

function localityOf(document: FrameworkDocument['scheduler']['locality']): FrameworkSpec['scheduler']['locality'] {
  if (document === undefined) return undefined;
  return { replicas: document.replicas, delayMs: document.delay, remoteFactor: document.remote_factor };
}

function distributionOf(document: TaskDurationDistribution | TasksPerJobSpec, traces: TraceRowsByPath): Distribution {
  const { constant, uniform, exponential, normal, lognormal, recorded } = document;
  if (constant !== undefined) return { kind: 'constant', value: constant };
  if (uniform !== undefined) return { kind: 'uniform', ...uniform };
  if (exponential !== undefined) return { kind: 'exponential', mean: exponential };
  if (normal !== undefined) return { kind: 'normal', ...normal };
  if (lognormal !== undefined) return { kind: 'lognormal', ...lognormal };
  if (typeof recorded !== 'string') return { kind: 'recorded', values: recorded ?? [] };
  return { kind: 'recorded', values: (traces.get(recorded) ?? []).map(({ length = 0 }) => length) };
}

function arrivalsOf({ arrivals }: FrameworkDocument, traces: TraceRowsByPath): JobArrivalPattern {
  const { poisson, fixed, at, back_to_back, recorded } = arrivals ?? {};
  const limitOf = (limit: number | undefined) => limit ?? Number.POSITIVE_INFINITY;
  if (poisson !== undefined) return { kind: 'poisson', meanGapMs: poisson.every, limit: limitOf(poisson.limit) };
  if (fixed !== undefined) return { kind: 'fixed', everyMs: fixed.every, limit: limitOf(fixed.limit) };
  if (at !== undefined) return { kind: 'at', timesMs: at };
  if (back_to_back !== undefined)
    return { kind: 'back-to-back', pauseMs: back_to_back.pause, limit: limitOf(back_to_back.limit) };
  if (recorded === undefined) return { kind: 'backlog' };
  const jobs = typeof recorded === 'string' ? (traces.get(recorded) ?? []) : recorded;
  return { kind: 'recorded', jobs: jobs.map(recordedJob) };
}

function recordedJob({ at = 0, tasks = 1, length, resources }: TraceRow): RecordedJob {
  return { atMs: at, tasks, lengthMs: length, resources };
}

function rolePolicies(document: ScenarioDocument): ReadonlyMap<string, RolePolicy> {
  return new Map(
    Object.entries(document.roles).map(([role, { weight, guarantees, limits, preemptible }]) => [
      role,
      {
        weight,
        guarantees: new Map(Object.entries(guarantees)),
        limits: new Map(Object.entries(limits)),
        isPreemptible: preemptible,
      },
    ]),
  );
}

function policiesOf({ policies }: ScenarioDocument, reportIssue: ReportIssue): Scenario['policies'] {
  const minAllocatable = policies.min_allocatable_resources
    .split('|')
    .filter((text) => text.trim() !== '')
    .map((text) => Resources.parse(text));
  for (const invalid of minAllocatable.filter(isRejection))
    reportIssue(['policies', 'min_allocatable_resources'], invalid.message);
  return {
    minAllocatable: minAllocatable.filter((own): own is Resources => !isRejection(own)),
    roleSorter: policies.role_sorter,
    frameworkSorter: policies.framework_sorter,
    excludedResourceNames: new Set(policies.fair_sharing_excluded_resource_names),
    filterGpuResources: policies.filter_gpu_resources,
    allocationIntervalMs: policies.allocation_interval,
    maxOffersPerFramework: policies.max_offers_per_framework,
    claims: policies.claims,
    maxOfferFraction: policies.max_offer_fraction,
    rescindHeldOffersAfterMs: policies.rescind_held_offers_after,
  };
}

function partitionsOf(
  { compare_partitions = [], agents }: ScenarioDocument,
  frameworks: readonly FrameworkSpec[],
  reportIssue: ReportIssue,
): readonly Partition[] {
  const groups = new Set(frameworks.map(({ group }) => group));
  const placed = new Set<string>();
  compare_partitions.forEach((partition, i) => {
    for (const name of partition.frameworks) {
      const path = ['compare_partitions', i, 'frameworks'];
      if (!groups.has(name)) reportIssue(path, `unknown framework "${name}"`);
      if (placed.has(name)) reportIssue(path, `"${name}" is in two partitions`);
      placed.add(name);
    }
  });
  if (compare_partitions.length === 0) return [];
  for (const group of groups)
    if (!placed.has(group)) reportIssue(['compare_partitions'], `"${group}" is in none of the partitions`);
  const wanted = compare_partitions.reduce((sum, partition) => sum + partition.agents, 0);
  const there = agents.reduce((sum, { count }) => sum + count, 0);
  if (wanted !== there)
    reportIssue(['compare_partitions'], `the partitions have ${wanted} agents, the cluster has ${there}`);
  return compare_partitions;
}
