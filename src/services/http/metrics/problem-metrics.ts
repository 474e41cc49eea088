/** Prometheus metrics for single apps and jobs: their instance counts, usage and problems. The rules in monitoring/alerts.yml use them. */

import { BYTES_PER_MB } from '../../../base/byte-units.js';
import type { Load } from '../../../wire/gen/mesoctl-usage.js';
import { workingSetMbOf } from '../../../wire/usage.js';
import { findIngressProblem } from '../../core/decisions/lost-ingresses.js';
import { desiredInstancesOf, type ServicesView } from '../../core/model/view.js';
import type { JobsView } from '../../core/protocol/job-protocol.js';
import { appStatusOf, compareProblems, findJobProblem, listAgentProblems } from '../../core/read/problems.js';
import { listDuplicateNodeProblems, listNetworkVolumeProblems } from '../../core/read/storage-problems.js';
import type { ServiceProblem } from '../../records/problems.js';
import { ROUTE_STATES, type RoutesReport, routeStateOf } from '../../records/routes.js';
import { LATENCY_BOUNDS_MS } from '../../records/traffic.js';
import { forEachInTimeSlices } from '../in-slices.js';

export interface MetricsVisibilityScope {
  readonly jobs: JobsView;
  /** Whether the caller may see an app or job of this role. */
  readonly maySee: (spec: { readonly role: string }) => boolean;
  readonly routes?: () => RoutesReport;
}

interface Subject {
  readonly labels: string;
  readonly load: Load | undefined;
  readonly problem: ServiceProblem | undefined;
}

type Sample = readonly [labels: string, value: number, ending?: string];

/** Maximum number of apps, and separately of jobs, that get their own series. Those with a problem have priority, then measured ones. */
const MAX_SUBJECTS = 1_000;

/** Formats the per-app and per-job metrics. `now` is in Unix ms. */
export async function formatProblemMetrics(
  view: ServicesView,
  { jobs, maySee }: MetricsVisibilityScope,
  now: number,
): Promise<string> {
  const apps: (Subject & { readonly wanted: number; readonly ready: number })[] = [];
  const lostIngresses = new Set<string>();
  await forEachInTimeSlices(view.apps.values(), (app) => {
    if (app.isDeleting || !maySee(app.spec)) return;
    const { id, role } = app.spec;
    // Failing requests have their own metrics, and must not end the alert for another problem.
    const status = appStatusOf(view, app, now);
    const { ownProblem: problem = status.problem, ready } = status;
    const { code, ingress = '' } = findIngressProblem(view, app, now) ?? {};
    if (code === 'ingress-lost') lostIngresses.add(ingress);
    const wanted = desiredInstancesOf(view, app.spec);
    apps.push({ labels: `app=${quoted(id)},role=${quoted(role)}`, problem, wanted, ready, load: view.usage.get(id) });
  });
  // A migration's failure stays in the metrics after its rollback, which may finish before an alert has fired.
  const withoutProjects = { backupGaps: view.backupGaps, projects: new Map() };
  // Prometheus uses the label `job` for its scrape job.
  const visibleJobs = [...jobs.jobs.values()]
    .filter(({ spec }) => maySee(spec.run))
    .map((job) => ({
      labels: `job_id=${quoted(job.spec.id)},role=${quoted(job.spec.run.role)}`,
      load: view.usage.get(job.spec.id),
      problem: findJobProblem(job, jobs, view.secrets, now, withoutProjects),
    }));
  const copies = [...view.leftBehindVolumes(), ...listNetworkVolumeProblems(view, now)].map(({ copy }) => copy);
  const listedApps = mostUrgent(apps);
  const listedJobs = mostUrgent(visibleJobs);
  return [
    gauge('problems', 'Apps, jobs, agents and volumes that need attention.', [
      ...totals('app', apps),
      ...totals('job', visibleJobs),
      ['kind="volume"', [...view.orphans(), ...copies].filter(maySee).length],
      ['kind="agent"', listAgentProblems(view, maySee).length + listDuplicateNodeProblems(view, now).length],
    ]),
    gauge(
      'ingress_lost',
      '1 if the ingress is disconnected, and was the last one of a route.',
      Array.from(lostIngresses, (name) => [`ingress=${quoted(name)}`, 1]),
    ),
    gauge('app_problem', '1 if the app has the problem named in the label.', problemSamples(listedApps)),
    gauge('job_problem', '1 if the job has the problem named in the label.', problemSamples(listedJobs)),
    gauge(
      'app_instances_wanted',
      'Instances that the app is configured to run.',
      listedApps.map(({ labels, wanted }) => [labels, wanted]),
    ),
    gauge(
      'app_instances_ready',
      'Instances of the app that run and pass their checks, or have completed.',
      listedApps.map(({ labels, ready }) => [labels, ready]),
    ),
    formatUsageMetrics('app', listedApps),
    formatUsageMetrics('job', listedJobs),
    formatQueueMetrics({ jobs, maySee }, now),
  ].join('');
}

function formatUsageMetrics(kind: 'app' | 'job', subjects: readonly Subject[]): string {
  const samples = (read: (load: Load) => number) =>
    subjects.flatMap(({ labels, load }): Sample[] => (load === undefined ? [] : [[labels, read(load)]]));
  const cores = samples(({ cpus }) => cpus);
  const bytes = samples(({ mem_mb }) => Math.round(mem_mb * BYTES_PER_MB));
  const workingSets = samples((load) => Math.round(workingSetMbOf(load) * BYTES_PER_MB));
  return (
    gauge(`${kind}_cpu_cores`, `Cores that the tasks of the ${kind} use.`, cores) +
    gauge(`${kind}_memory_bytes`, `Memory that the tasks of the ${kind} use.`, bytes) +
    gauge(`${kind}_memory_working_set_bytes`, `Memory of the ${kind} without inactive page cache.`, workingSets)
  );
}

function formatQueueMetrics({ jobs, maySee }: MetricsVisibilityScope, now: number): string {
  const counts = new Map<string, number>();
  const waits = new Map<string, number>();
  for (const run of [...jobs.jobs.keys()].flatMap((id) => jobs.runsOf(id))) {
    const queued = jobs.queue.find(run.id);
    if (queued === undefined || !maySee(run.spec.run)) continue;
    const role = `role=${quoted(queued.role)}`;
    const labels = `${role},reason="${queued.reason.type}"`;
    counts.set(labels, (counts.get(labels) ?? 0) + 1);
    if (queued.position !== undefined && run.state === 'waiting')
      waits.set(role, Math.max(waits.get(role) ?? 0, (now - queued.since) / 1000));
  }
  return [
    gauge('queued_runs', 'Runs with a task that waits, by the reason.', [...counts]),
    gauge('queue_oldest_seconds', 'Age of the oldest run that waits for resources and has no task.', [...waits]),
  ].join('');
}

export function formatRouteMetrics(view: ServicesView, { ingresses, routes }: RoutesReport): string {
  const states = routes.map(routeStateOf);
  const counts = ROUTE_STATES.map(
    (state): Sample => [`state="${state}"`, states.filter((one) => one === state).length],
  );
  return [
    gauge('routes', 'Routes by their state: ok, or their most serious problem.', counts),
    gauge('ingresses', 'Ingresses that are subscribed to the route table.', [['', ingresses.length]]),
    formatTrafficMetrics(view, routes),
  ].join('');
}

/** The busiest routes get series. That choice is stable, which counters need. */
function formatTrafficMetrics({ traffic }: ServicesView, routes: RoutesReport['routes']): string {
  const listed = routes
    .flatMap(({ app, key, role }) => {
      const counts = traffic.cumulative(app, key);
      return counts ? { ...counts, labels: `route=${quoted(key)},app=${quoted(app)},role=${quoted(role)}` } : [];
    })
    .sort((a, b) => b.requests - a.requests)
    .slice(0, MAX_SUBJECTS);
  const requests = listed.map((route): Sample => [route.labels, route.requests]);
  const failures = listed.map((route): Sample => [route.labels, route.failures]);
  const durations = listed.flatMap(({ labels, latency }): Sample[] => {
    let total = 0;
    const buckets = latency.map((count, index): Sample => {
      const boundMs = LATENCY_BOUNDS_MS[index];
      total += count;
      return [`${labels},le="${boundMs === undefined ? '+Inf' : boundMs / 1000}"`, total, '_bucket'];
    });
    return [...buckets, [labels, total, '_count']];
  });
  return [
    family('counter', 'route_requests_total', 'Requests that the ingresses reported for the route.', requests),
    family(
      'counter',
      'route_failures_total',
      'Requests with a status of 500 or above, or a failed connection.',
      failures,
    ),
    family('histogram', 'route_request_duration_seconds', 'Duration of the requests. It has no _sum.', durations),
  ].join('');
}

function mostUrgent<One extends Subject>(subjects: readonly One[]): readonly One[] {
  const compare = ({ problem: a }: One, { problem: b }: One) =>
    a !== undefined && b !== undefined ? compareProblems(a, b) : Number(a === undefined) - Number(b === undefined);
  return subjects
    .toSorted((a, b) => compare(a, b) || Number(a.load === undefined) - Number(b.load === undefined))
    .slice(0, MAX_SUBJECTS);
}

function totals(kind: ServiceProblem['kind'], subjects: readonly Subject[]): readonly Sample[] {
  return [[`kind="${kind}"`, subjects.filter(({ problem }) => problem !== undefined).length]];
}

function problemSamples(subjects: readonly Subject[]): readonly Sample[] {
  return subjects.flatMap(({ labels, problem }): Sample[] =>
    problem === undefined ? [] : [[`${labels},problem="${problem.code}"`, 1]],
  );
}

function gauge(suffix: string, help: string, samples: readonly Sample[]): string {
  return family('gauge', suffix, help, samples);
}

function family(
  type: 'counter' | 'gauge' | 'histogram',
  suffix: string,
  help: string,
  samples: readonly Sample[],
): string {
  const name = `mesoctl_services_${suffix}`;
  const lines = samples.map(([labels, value, ending = '']) => `${name}${ending}${labels && `{${labels}}`} ${value}\n`);
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`;
}

function quoted(value: string): string {
  return `"${value.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}
