/**
 * Deploys a Compose project if the scheduler does not support project releases, or by the rules of 0.2.0. Each
 * dependency stage is applied like an ordinary `app deploy`. All validation happens before the first change.
 */
import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { MesoError } from '../../../../base/error.js';
import { formatCountWithNoun, workloadName } from '../../../../base/text/format.js';
import { sh } from '../../../../base/text/shell-word.js';
import { type DeployRules, EARLIER_RULES_SETTING } from '../../../../compose/deploy-rules.js';
import type { PlanResponse, ProjectChangeResponse } from '../../../../services/api/changes.js';
import type { AppReport, JobReport } from '../../../../services/api/reports.js';
import { findBuilds } from '../../../../services/formats/native/builds.js';
import type { AppDocument } from '../../../../services/formats/native/document-schema.js';
import { readNativeDocument } from '../../../../services/formats/native/read-document.js';
import type { SourceDocument } from '../../../../services/formats/parse-definitions.js';
import { toAppRequest } from '../../../../services/formats/write-files.js';
import { withVersionNumbers } from '../../../../services/records/app-versions.js';
import { isRunFinished, type Run } from '../../../../services/records/jobs.js';
import { absoluteId } from '../../../../services/spec/app-id.js';
import type { AppSpec } from '../../../../services/spec/app-spec.js';
import { hasPersistentVolumes } from '../../../../services/spec/app-traits.js';
import { routesOf } from '../../../../services/spec/network/routes.js';
import { isSpecErrors } from '../../../../services/spec/spec-errors.js';
import {
  describeNotes,
  type LocalProject,
  withServiceLines,
} from '../../../../views/operations/projects/local-project.js';
import {
  describeSecretPlan,
  pendingSecretsOf,
  type SecretPlan,
  setSecrets,
} from '../../../../views/operations/projects/project-secrets.js';
import { confirm } from '../../../shared/input/confirm.js';
import { type ServicesSession, send } from '../../../shared/sessions/services-session.js';
import {
  type AppDeployFlags,
  applyAndWait,
  applyDocuments,
  applyOptionsOf,
  planDocuments,
  printChanges,
  printPlanLines,
} from '../../app/apply-documents.js';
import { type AppDeleteFlags, describeDeletion } from '../../app/change-apps.js';
import { setForeignSetting } from '../../app/foreign-settings.js';
import { followNewRun } from '../../job/run-job.js';
import { withEarlierRules } from '../read-project.js';
import { inspectCluster, type SplitService } from './inspect-cluster.js';

interface ComposeDeployFlags extends AppDeployFlags, AppDeleteFlags {
  readonly prune: boolean;
  readonly pull?: boolean | undefined;
  readonly 'no-start'?: boolean | undefined;
}

/**
 * Label that holds a digest of a job's definition. Runs are compared by this digest, because their reports omit file
 * contents.
 */
const DIGEST_LABEL = 'mesoctl.compose.digest';

interface Workloads {
  readonly apps: readonly AppReport[];
  readonly jobs: readonly JobReport[];
}

/** An app or job, and the stage that applies it. */
interface Step {
  readonly kind: 'app' | 'job';
  readonly id: string;
  readonly stage: number;
  readonly source: SourceDocument;
}

interface ProjectPlan {
  readonly services: readonly SplitService[];
  readonly secrets: SecretPlan;
  readonly stages: readonly (readonly Step[])[];
  /** The scheduler's plan for the services of the file. */
  readonly changes: PlanResponse['changes'];
  readonly existing: Workloads;
  /** The project's deployed apps and jobs that are no longer in any profile of the file. */
  readonly removed: Workloads;
}

/**
 * Deploys the project. Returns the exit status and the plan, which has the same format as the plan of a project
 * release.
 */
export async function deployInStages(project: LocalProject, session: ServicesSession, flags: ComposeDeployFlags) {
  if (flags.hasEarlierRules) rejectReleaseFeatures(project, flags);
  const feature =
    project.composeName === undefined
      ? 'kind: project'
      : (findNewVolumeKey(project.source.value) ??
        ['--pull', '--no-start'].find((flag) => Reflect.get(flags, flag.slice(2))));
  if (feature !== undefined)
    throw new MesoError(
      'REFUSED',
      `${feature} needs releases, which the cluster does not have yet: upgrade all masters and an agent first`,
      { suggestions: ['mesoctl upgrade check'] },
    );
  const earlier = withEarlierRules(project);
  const plan = await planProject(earlier, session, flags);
  const summary = summarize(project, plan, flags);
  printPlanLines(describeNotes(earlier, flags['dry-run'] ? undefined : summary), session.console);
  printProjectPlan(plan, session, flags);
  if (flags['dry-run']) return { status: 0, plan: summary };
  if (flags.prune && !(await confirmPrune(plan.removed, session, flags))) return { status: 1, plan: summary };
  await setSecrets(plan.secrets, session);
  const status = await applyStages(plan, session, flags);
  if (status === 0 && flags.prune) await prune(plan.removed, session);
  return { status, plan: summary };
}

function rejectReleaseFeatures({ source: { value } }: LocalProject, { pull }: ComposeDeployFlags): void {
  const feature = pull
    ? '--pull'
    : findBuilds(value).length > 0
      ? '"build"'
      : 'backup' in value
        ? '"backup"'
        : findNewVolumeKey(value);
  if (feature)
    throw new MesoError(
      'BAD_INPUT',
      `${feature} needs a release, which ${EARLIER_RULES_SETTING} prevents: unset that variable, or use "mesoctl project deploy"`,
    );
}

/** Returns a key of a volume, in quotes, that a deployment without releases would drop. */
function findNewVolumeKey(project: object): string | undefined {
  const owners = [project, ...Object.values<object>(Reflect.get(project, 'services') ?? {})];
  const volumes = owners.flatMap((owner) => Object.values<unknown>(Reflect.get(owner, 'volumes') ?? {}));
  const key = ['class', 'protect'].find((name) => volumes.some((one) => typeof one === 'object' && one && name in one));
  return key && `"${key}"`;
}

function summarize({ name }: LocalProject, plan: ProjectPlan, { prune }: ComposeDeployFlags): ProjectChangeResponse {
  const keyOf = (id: string) => id.replace(/^\//, '').slice(name.length + 1);
  const services = plan.changes.map(({ definition: _, deployment: __, version: ___, ...change }) => ({
    ...change,
    name: keyOf(change.name),
    deferred: [],
  }));
  const migrations = plan.stages
    .flat()
    .filter((step) => step.kind === 'job' && isDue(step, plan))
    .map(({ id }) => keyOf(id));
  const [removed, left_over] = prune ? [idsOf(plan.removed).map(keyOf), []] : [[], idsOf(plan.removed).map(keyOf)];
  return { name, release: 0, new: false, services, migrations, volumes: [], removed, left_over };
}

function isDue(job: Step, plan: ProjectPlan): boolean {
  return !hasCompleted(job, plan.existing.jobs.find(({ spec }) => spec.id === job.id)?.runs[0], plan);
}

function idsOf({ apps, jobs }: Workloads): readonly string[] {
  return [...apps, ...jobs].map(({ spec }) => spec.id);
}

async function planProject(
  project: LocalProject,
  session: ServicesSession,
  flags: ComposeDeployFlags,
): Promise<ProjectPlan> {
  const { all, owned, role: ownRole, secrets, services } = await inspectCluster(project, session, flags);
  const foreign = new Set(idsOf(all));
  for (const id of idsOf(owned)) foreign.delete(id);
  const errors = services
    .filter(({ id }) => foreign.has(id))
    .map(({ id, source }) =>
      source.locate([], `${id} exists and is not part of this project: delete it, or use another --project`),
    );
  const ids = [
    ...services.map(({ id }) => id),
    ...project.inactiveServices.flatMap((one) => [`/${project.name}/${one}`, `${project.name}.${one}`]),
  ];
  const isRemoved = (id: string, role: string) => role === ownRole && !ids.includes(id);
  const removed = {
    apps: owned.apps.filter(({ id, spec }) => isRemoved(id, spec.role)),
    jobs: owned.jobs.filter(({ spec }) => isRemoved(spec.id, spec.run.role)),
  };
  const pruned = flags.prune ? removed.apps : [];
  const replaced = new Set([...services, ...pruned].map(({ id }) => id));
  const owners = new Map(
    all.apps
      .filter(({ id }) => !replaced.has(id))
      .flatMap((app) => routesOf(app.spec).map(({ key }) => [key, app] as const)),
  );
  for (const { source } of services)
    for (const [i, { key }] of [specOf(source) ?? []].flat().flatMap(routesOf).entries()) {
      const owner = owners.get(key);
      if (owner === undefined) continue;
      const id = removed.apps.includes(owner) ? `${owner.id}, which --prune would delete,` : owner.id;
      errors.push(
        source.locate(
          ['routes', i],
          `${id} already has the route ${key}: use another port or host, or remove it there`,
        ),
      );
    }
  if (errors.length > 0) throw new MesoError('BAD_INPUT', errors.join('\n'));
  const steps = [
    ...(await releaseSteps(pruned, services, session)),
    ...(await withDigests(services, secrets, all, session, flags)).map((step) => keepSharedVolumes(step, all)),
  ];
  const length = Math.max(...steps.map(({ stage }) => stage)) + 1;
  const stages = Array.from({ length }, (_, stage) => steps.filter((step) => step.stage === stage));
  const planned = await withServiceLines(project, planStages(stages, secrets, session, flags));
  const changes = services.flatMap((service) =>
    planned.filter(({ kind, name }) => service.id === (kind === 'app' ? absoluteId(name) : name)),
  );
  return { services, secrets, stages, changes, existing: all, removed };
}

/**
 * Labels each job with a digest of its definition. An unchanged job keeps its stored digest: version 0.2.0 hashed a
 * different format, so recomputing the digest would make the job look changed.
 */
export async function withDigests(
  steps: readonly Step[],
  secrets: SecretPlan,
  { jobs }: Workloads,
  session: ServicesSession,
  rules: DeployRules = {},
): Promise<readonly Step[]> {
  const result: Step[] = [];
  for (const step of steps) {
    const { value } = step.source;
    const labelled = (digest: string) => ({
      ...step.source,
      value: { ...value, labels: { ...(value.labels as object), [DIGEST_LABEL]: digest } },
    });
    const stored = jobs.find(({ spec }) => spec.id === step.id)?.spec.labels[DIGEST_LABEL];
    const plan =
      stored &&
      (await planDocuments(
        [labelled(stored)],
        { ...applyOptionsOf(rules), pending_secrets: pendingSecretsOf(secrets) },
        session,
      ));
    const digest =
      stored && plan && plan.changes[0]?.change === 'none'
        ? stored
        : createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
    result.push(step.kind === 'job' ? { ...step, source: labelled(digest) } : step);
  }
  return result;
}

/** Sends an app that has shared volumes in Marathon's format, which keeps them. A native document would unmount them. */
function keepSharedVolumes(step: Step, { apps }: Workloads): Step {
  const stored = apps.find(({ id }) => id === step.id)?.spec;
  const spec = stored?.sharedVolumes && specOf(step.source);
  if (spec && !isDeepStrictEqual(spec.rateLimits, stored?.rateLimits))
    throw new MesoError(
      'BAD_INPUT',
      `cannot change the network or disk limits of ${workloadName(step.id)}, because it has shared volumes: deploy without ${EARLIER_RULES_SETTING}`,
    );
  return spec
    ? { ...step, source: { ...step.source, value: { ...toAppRequest(spec), sharedVolumes: undefined } } }
    : step;
}

function specOf({ value }: SourceDocument): AppSpec | undefined {
  const spec = readNativeDocument(value);
  return isSpecErrors(spec) || 'run' in spec ? undefined : spec;
}

/**
 * Returns a step for each app to be pruned whose route, alias or name another app takes over. The step stops the app
 * and frees its routes and aliases, in the first stage that needs them. The app is deleted only after the last stage.
 */
async function releaseSteps(
  pruned: readonly AppReport[],
  services: readonly Step[],
  session: ServicesSession,
): Promise<readonly Step[]> {
  const claimsOf = (spec: AppSpec) => [
    ...routesOf(spec).map(({ key }) => key),
    ...(spec.aliases ?? []),
    posix.basename(spec.id),
  ];
  const steps: Step[] = [];
  for (const { id, spec } of pruned) {
    const successors = services.filter(({ source }) =>
      [specOf(source) ?? []]
        .flat()
        .flatMap(claimsOf)
        .some((claim) => claimsOf(spec).includes(claim)),
    );
    if (successors.length === 0) continue;
    const app = await send(session, (signal) => session.services.native.app({ name: workloadName(id) }, signal));
    if (app === undefined) continue;
    const value = { ...(app.definition as AppDocument), routes: undefined, aliases: undefined, instances: 0 };
    setForeignSetting(value, 'routes', undefined);
    const stage = Math.min(...successors.map(({ stage }) => stage));
    steps.push({ kind: 'app', id, stage, source: { value, locate: (_at, message) => `${id}: ${message}` } });
  }
  return steps;
}

/**
 * Plans every intermediate state, to detect a stage that needs a route which only a later stage frees. Returns the
 * changes of all stages.
 */
async function planStages(
  stages: ProjectPlan['stages'],
  secrets: SecretPlan,
  session: ServicesSession,
  flags: AppDeployFlags,
): Promise<PlanResponse['changes']> {
  const pending_secrets = pendingSecretsOf(secrets);
  const plan = (count: number) =>
    planDocuments(
      stages.slice(0, count).flatMap((steps) => steps.map(({ source }) => source)),
      { ...applyOptionsOf(flags), pending_secrets },
      session,
    );
  const { changes } = await plan(stages.length);
  for (const [i, steps] of stages.slice(0, -1).entries()) if (steps.length > 0) await plan(i + 1);
  return changes;
}

function printProjectPlan(plan: ProjectPlan, session: ServicesSession, flags: ComposeDeployFlags): void {
  const { console } = session;
  printPlanLines(describeSecretPlan(plan.secrets), session.console);
  const showsDiff = flags['dry-run'];
  printChanges(
    plan.changes.filter(({ kind }) => kind === 'app'),
    session,
    { showsDiff },
  );
  for (const job of flags['dry-run'] ? plan.stages.flat().filter(({ kind }) => kind === 'job') : []) {
    printChanges(
      plan.changes.filter(({ kind, name }) => kind === 'job' && name === job.id),
      session,
      { showsDiff },
    );
    if (isDue(job, plan)) console.printMessage(`${job.id}: would run.`);
  }
  for (const item of describeRemoved(plan.removed))
    console.printMessage(
      `No longer in the file, and ${flags.prune ? 'to be deleted' : 'kept without --prune'}: ${item}.`,
    );
}

function describeRemoved({ apps, jobs }: Workloads): readonly string[] {
  return [...apps.map(describeDeletion), ...jobs.map(({ spec }) => `job ${spec.id}`)];
}

async function confirmPrune(
  removed: Workloads,
  { cluster }: ServicesSession,
  flags: ComposeDeployFlags,
): Promise<boolean> {
  const items = describeRemoved(removed);
  const hasData = removed.apps.some(({ spec }) => hasPersistentVolumes(spec));
  if (items.length === 0 || (!hasData && cluster.context?.confirm !== 'name')) return true;
  const text = `Delete ${formatCountWithNoun(items.length, 'service')}${hasData ? ' with all data' : ''}?`;
  return confirm({ text, items }, { ...flags, noInput: flags['no-input'] }, cluster);
}

async function applyStages(plan: ProjectPlan, session: ServicesSession, flags: ComposeDeployFlags): Promise<number> {
  // Ignores `--detach` if apps will be pruned, because they may be deleted only after their replacements are ready.
  const mayDetach = flags.detach && !(flags.prune && plan.removed.apps.length > 0);
  const pending = new Set(
    plan.changes.filter(({ change, kind }) => kind === 'app' && change !== 'none').map(({ name }) => name),
  );
  try {
    for (const stage of plan.stages) {
      for (const job of stage.filter(({ kind }) => kind === 'job')) {
        const status = await runToCompletion(job, plan, session, flags);
        if (status !== 0) return status;
      }
      const apps = stage.filter(({ kind }) => kind === 'app');
      if (apps.length === 0) continue;
      for (const { id } of apps) pending.delete(workloadName(id));
      const sources = apps.map(({ source }) => source);
      const apply = async () => (await applyDocuments(sources, applyOptionsOf(flags), session)).changes;
      const status = await applyAndWait(
        session,
        { ...flags, detach: mayDetach && stage === plan.stages.at(-1) },
        apply,
      );
      if (status !== 0) return status;
    }
    return 0;
  } finally {
    // If this command exits early, the scheduler finishes the current stage, but later stages are never sent.
    if (pending.size > 0)
      session.console.printMessage(`Not deployed until you repeat the command: ${[...pending].join(', ')}.`);
  }
}

/**
 * Whether `run` succeeded with the job's current definition. Returns false if a dependency, such as a database, was
 * created after the run, because the job must then run again.
 */
function hasCompleted({ id, source }: Step, run: Run | undefined, { existing, services }: ProjectPlan): boolean {
  const needed = new Set([id]);
  // Services are sorted after their dependencies, so one backward pass also finds indirect dependencies.
  for (const service of services.toReversed())
    if (needed.has(service.id)) for (const other of service.dependencies) needed.add(other.id);
  if (run?.state !== 'succeeded' || run.given !== undefined) return false;
  const apps = services.filter((one) => one.kind === 'app' && needed.has(one.id));
  if (
    apps.some((app) =>
      isCreatedAfter(
        existing.apps.find((one) => one.id === app.id),
        run,
      ),
    )
  )
    return false;
  return run.spec.labels[DIGEST_LABEL] === (source.value.labels as Run['spec']['labels'])[DIGEST_LABEL];
}

/** Whether the app is new, or was created after the run was due, for example by an interrupted deployment. */
function isCreatedAfter(before: AppReport | undefined, { dueAt }: Run): boolean {
  if (before === undefined) return true;
  return withVersionNumbers(before.versions).some(({ number, version }) => number === 1 && Date.parse(version) > dueAt);
}

/** Runs a job unless it has completed. Returns 0, or the exit status after an interrupt. Throws TASK_FAILED if the run fails. */
async function runToCompletion(
  job: Step,
  plan: ProjectPlan,
  session: ServicesSession,
  flags: AppDeployFlags,
): Promise<number> {
  const { console, services } = session;
  const { id } = job;
  const fetchLastRun = async () => (await send(session, (signal) => services.job(id, signal)))?.runs[0];
  const options = { ...flags, detach: false, stream: 'stderr' } as const;
  printChanges((await applyDocuments([job.source], applyOptionsOf(flags), session)).changes, session);
  const earlier = await fetchLastRun();
  // Waits for any run that an interrupted command left active, because two migrations must not overlap.
  if (earlier !== undefined && !isRunFinished(earlier)) {
    console.printMessage(`${id}: waiting for an earlier run. To stop it: ${sh`mesoctl job stop ${id}`}`);
    const status = await followNewRun(session, { ...options, ignoresOutcome: true }, async () => ({
      name: earlier.id,
    }));
    if (status !== 0) return status;
  }
  if (hasCompleted(job, await fetchLastRun(), plan)) return 0;
  console.printMessage(`${id}: running.`);
  const status = await followNewRun(session, options, () =>
    send(session, (signal) => services.native.submitRun({ job: id, attached: true }, signal)),
  );
  const run = status === 0 ? undefined : await fetchLastRun();
  if (run === undefined || !isRunFinished(run) || run.state === 'succeeded') return status;
  throw new MesoError(
    'TASK_FAILED',
    `${id} exited with status ${status}, so the services that wait for it were not deployed. The next deployment runs it again.`,
    {
      suggestions: [sh`mesoctl job logs ${id}`],
    },
  );
}

async function prune({ apps, jobs }: Workloads, session: ServicesSession): Promise<void> {
  const { console, services } = session;
  for (const { id } of apps) {
    await send(session, (signal) => services.native.delete({ kind: 'app', name: workloadName(id) }, signal));
    console.printMessage(`${workloadName(id)} is being deleted.`);
  }
  for (const { spec } of jobs) {
    await send(session, (signal) => services.native.delete({ kind: 'job', name: spec.id }, signal));
    console.printMessage(`${spec.id} is deleted.`);
  }
}
