/** Deploys a Compose project with the steps of an ordinary `app deploy`, once for each stage. Every check precedes the first change. */
import { posix } from 'node:path';
import { MesoError } from '../../base/error.js';
import { formatCountWithNoun } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import type { PlanResponse } from '../../services/api/changes.js';
import { type AppSpec, absoluteId, hasPersistentVolumes, routesOf } from '../../services/api/definitions.js';
import type { AppDocument } from '../../services/api/documents.js';
import { withVersionNumbers } from '../../services/api/records/app-versions.js';
import { isRunFinished, type Run } from '../../services/api/records/jobs.js';
import type { AppReport, JobReport } from '../../services/api/reports.js';
import { describeSetResult, UNSEALED_WARNING } from '../../views/fields/details/secret.js';
import { appDisplayName } from '../../views/fields/services/app-name.js';
import type { SourceDocument } from '../../views/operations/parse-definitions.js';
import { callSecretsApi } from '../../views/operations/secrets.js';
import {
  type AppDeployFlags,
  applyAndWait,
  applyDocuments,
  planDocuments,
  printChanges,
  printRecords,
} from '../app/apply-documents.js';
import { type AppDeleteFlags, describeDeletion } from '../app/change-apps.js';
import type { DefinitionSource } from '../app/definition-files.js';
import { setForeignSetting } from '../app/foreign-settings.js';
import { confirm } from '../input/confirm.js';
import { followNewRun } from '../job/run-job.js';
import { type ServicesSession, send, withServicesSession } from '../services/services-session.js';
import { ComposeFile, type ComposeFlags, type Conversion } from './compose-file.js';
import { DIGEST_LABEL } from './convert-project.js';
import { changesSecret, checkOffline, inspectCluster, type SecretPlan } from './inspect-cluster.js';
import type { Project } from './project.js';

export interface ComposeDeployFlags extends AppDeployFlags, AppDeleteFlags, ComposeFlags {
  readonly prune: boolean;
}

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
  readonly project: Project;
  readonly secrets: readonly SecretPlan[];
  readonly stages: readonly (readonly Step[])[];
  /** The scheduler's plan for the services of the file. */
  readonly changes: PlanResponse['changes'];
  readonly existing: Workloads;
  /** What the project owns, but the file no longer has in any profile. */
  readonly removed: Workloads;
}

/** Returns the exit status. */
export function deployProject(sources: readonly DefinitionSource[], flags: ComposeDeployFlags): Promise<number> {
  const file = new ComposeFile(sources, flags);
  const values = checkOffline(file);
  return withServicesSession(flags, async (session) => {
    const plan = await planProject(file, values, session, flags).catch((error) => {
      throw withProjectHint(error, file.project);
    });
    printProjectPlan(plan, session, flags);
    if (!flags['dry-run']) {
      if (flags.prune && !(await confirmPrune(plan.removed, session, flags))) return 1;
      await setSecrets(plan.secrets, session);
      const status = await applyStages(plan, session, flags);
      if (status !== 0) return status;
      if (flags.prune) await prune(plan.removed, session);
      if (!flags.detach) await printAddresses(plan.project, session);
    }
    await printRecords(plan.changes, session, flags);
    return 0;
  });
}

/** The apps, jobs and secrets of another role are hidden, so a taken project name shows only as a denied permission. */
function withProjectHint(error: unknown, { name }: Project): unknown {
  if (!(error instanceof MesoError) || error.code !== 'NOT_ALLOWED') return error;
  const hint = `The project's apps, jobs and secrets are named after it. If another role uses the project name ${name}, choose another with --project`;
  return new MesoError(error.code, `${error.message}\n${hint}`, error);
}

function idsOf({ apps, jobs }: Workloads): readonly string[] {
  return [...apps, ...jobs].map(({ spec }) => spec.id);
}

async function planProject(
  file: ComposeFile,
  values: Conversion['secrets'],
  session: ServicesSession,
  flags: ComposeDeployFlags,
): Promise<ProjectPlan> {
  const { project, report } = file;
  const { all, inputs, owned, secrets } = await inspectCluster(file, values, flags, session);
  const foreign = new Set(idsOf(all));
  for (const id of idsOf(owned)) foreign.delete(id);
  for (const { id, name } of project.services.filter((service) => foreign.has(service.id)))
    report
      .at('services', name)
      .fail(`${id} exists and is not part of this project: delete it, or use another --project`);
  const isRemoved = (id: string, role: string) =>
    role === inputs.role && !project.allServices.some((one) => one.id === id);
  const removed = {
    apps: owned.apps.filter(({ id, spec }) => isRemoved(id, spec.role)),
    jobs: owned.jobs.filter(({ spec }) => isRemoved(spec.id, spec.run.role)),
  };
  const pruned = flags.prune ? removed.apps : [];
  const replaced = new Set([...project.services, ...pruned].map(({ id }) => id));
  const takenRoutes = all.apps
    .filter(({ id }) => !replaced.has(id))
    .flatMap((app) =>
      routesOf(app.spec).map(
        ({ key }) => [key, removed.apps.includes(app) ? `${app.id}, which --prune would delete,` : app.id] as const,
      ),
    );
  const { services, warnings } = file.convert(inputs, takenRoutes);
  for (const warning of warnings) session.console.printMessage(`warning: ${warning}`);
  const steps = [
    ...(await releaseSteps(pruned, services, session)),
    ...services.map(({ service: { id, kind, stage }, source }) => ({ kind, id, stage, source })),
  ];
  const length = Math.max(...steps.map(({ stage }) => stage)) + 1;
  const stages = Array.from({ length }, (_, stage) => steps.filter((step) => step.stage === stage));
  const planned = await planStages(stages, secrets, session, flags).catch((error) => {
    throw file.locateRejection(error);
  });
  const changes = services.flatMap(({ service }) =>
    planned.filter(({ kind, name }) => service.id === (kind === 'app' ? absoluteId(name) : name)),
  );
  return { project, secrets, stages, changes, existing: all, removed };
}

/** A pruned app is deleted last, so it stops and gives up its routes and aliases in the stage in which another app takes one of them. */
async function releaseSteps(
  pruned: readonly AppReport[],
  services: Conversion['services'],
  session: ServicesSession,
): Promise<readonly Step[]> {
  const claimsOf = (spec: AppSpec) => [
    ...routesOf(spec).map(({ key }) => key),
    ...(spec.aliases ?? []),
    posix.basename(spec.id),
  ];
  const steps: Step[] = [];
  for (const { id, spec } of pruned) {
    const successors = services.filter(
      (one) => one.spec && claimsOf(one.spec).some((claim) => claimsOf(spec).includes(claim)),
    );
    if (successors.length === 0) continue;
    const app = await send(session, (signal) => session.services.native.app({ name: appDisplayName(id) }, signal));
    if (app === undefined) continue;
    const value = { ...(app.definition as AppDocument), routes: undefined, aliases: undefined, instances: 0 };
    setForeignSetting(value, 'routes', undefined);
    const stage = Math.min(...successors.map(({ service }) => service.stage));
    steps.push({ kind: 'app', id, stage, source: { value, locate: (_at, message) => `${id}: ${message}` } });
  }
  return steps;
}

/** Has the scheduler check the state after each stage, because a route may be free only after a later one. Returns the changes of all stages. */
async function planStages(
  stages: ProjectPlan['stages'],
  secrets: readonly SecretPlan[],
  session: ServicesSession,
  { force }: AppDeployFlags,
): Promise<PlanResponse['changes']> {
  const pending_secrets = secrets.filter(changesSecret).map(({ expected: { secret } }) => ({
    name: secret.name,
    roles: [...(secret.roles ?? [])],
    version: secret.version,
  }));
  const plan = (count: number) =>
    planDocuments(
      stages.slice(0, count).flatMap((steps) => steps.map(({ source }) => source)),
      { force, pending_secrets },
      session,
    );
  const { changes } = await plan(stages.length);
  for (const [i, steps] of stages.slice(0, -1).entries()) if (steps.length > 0) await plan(i + 1);
  return changes;
}

function printProjectPlan(plan: ProjectPlan, session: ServicesSession, flags: ComposeDeployFlags): void {
  const { console } = session;
  const secrets = plan.secrets.filter(changesSecret);
  if (secrets.some(({ expected }) => expected.unsealed)) console.printMessage(UNSEALED_WARNING);
  for (const { expected, request } of secrets)
    console.printMessage(`secret ${request.name}: ${describeSetResult(request, expected)}`);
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
    const last = plan.existing.jobs.find(({ spec }) => spec.id === job.id)?.runs[0];
    if (!hasCompleted(job, last, plan)) console.printMessage(`${job.id}: would run.`);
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

async function setSecrets(plans: readonly SecretPlan[], { cluster }: ServicesSession): Promise<void> {
  for (const { expected, request } of plans.filter(changesSecret)) {
    const { secret } = await callSecretsApi(cluster, (options) => cluster.client.setSecret(request, options));
    if (secret.version !== expected.secret.version)
      throw new MesoError(
        'REFUSED',
        `another client changed the secret ${secret.name}, so no app was deployed: repeat the command`,
      );
  }
}

async function applyStages(plan: ProjectPlan, session: ServicesSession, flags: ComposeDeployFlags): Promise<number> {
  // Nothing is pruned before its possible replacement is ready.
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
      for (const { id } of apps) pending.delete(appDisplayName(id));
      const sources = apps.map(({ source }) => source);
      const apply = async () => (await applyDocuments(sources, { force: flags.force }, session)).changes;
      const status = await applyAndWait(session, { detach: mayDetach && stage === plan.stages.at(-1) }, apply);
      if (status !== 0) return status;
    }
    return 0;
  } finally {
    // Only the current stage continues without this command.
    if (pending.size > 0)
      session.console.printMessage(`Not deployed until you repeat the command: ${[...pending].join(', ')}.`);
  }
}

/** Whether `run` succeeded with the job's current definition. A dependency that is newer than the run, such as a recreated database, needs another run. */
function hasCompleted({ id, source }: Step, run: Run | undefined, { existing, project }: ProjectPlan): boolean {
  const needed = new Set([id]);
  // Each service follows its dependencies, so one backward pass also finds the indirect ones.
  for (const service of project.services.toReversed())
    if (needed.has(service.id)) for (const other of service.dependencies) needed.add(other.id);
  if (run?.state !== 'succeeded' || run.given !== undefined) return false;
  const apps = project.services.filter((one) => one.kind === 'app' && needed.has(one.id));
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

/** An existing app can be newer too, if the deployment that created it stopped before the job. */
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
  printChanges((await applyDocuments([job.source], {}, session)).changes, session);
  const earlier = await fetchLastRun();
  // An interrupted command leaves its run active, and two migrations must not overlap.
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
    await send(session, (signal) => services.native.delete({ kind: 'app', name: appDisplayName(id) }, signal));
    console.printMessage(`${appDisplayName(id)} is being deleted.`);
  }
  for (const { spec } of jobs) {
    await send(session, (signal) => services.native.delete({ kind: 'job', name: spec.id }, signal));
    console.printMessage(`${spec.id} is deleted.`);
  }
}

/** Prints where one instance serves each published port, so that a first try needs no ingress. */
async function printAddresses({ services }: Project, session: ServicesSession): Promise<void> {
  for (const { id, keys } of services.filter((one) => one.kind === 'app' && one.keys.ports !== undefined)) {
    const report = await send(session, (signal) => session.services.app(id, signal));
    const place = report?.instances?.find(({ isReady }) => isReady)?.place;
    for (const [i, { containerPort, protocol }] of (report?.spec.container?.portMappings ?? []).entries())
      if (place !== undefined && keys.ports?.some(({ target }) => target.includes(containerPort)))
        session.console.printMessage(
          `${appDisplayName(id)}: port ${containerPort}/${protocol} is at ${place.host}:${place.ports[i]}`,
        );
  }
}
