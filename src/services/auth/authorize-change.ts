/**
 * Authorizes a change to apps, jobs or a project just before it is submitted to the core. Every route's changes pass through here,
 * so no route can skip a check. Authorization covers both the definitions that a change replaces and those that it
 * creates or restores. Pure.
 */

import { buildGroupRevertChanges } from '../core/changes/revert.js';
import type { Deployment } from '../core/model/records.js';
import type { ServicesView } from '../core/model/view.js';
import { jobIdInChange } from '../core/protocol/job-change.js';
import type { JobChange, JobsView } from '../core/protocol/job-protocol.js';
import type { ProjectChange } from '../core/protocol/project-protocol.js';
import type { AppChange, DefinitionChange, GroupChange, ServicesChange } from '../core/protocol/protocol.js';
import { targetSpecOf, workloadOf } from '../core/read/project-definitions.js';
import { isRolloutHalted } from '../core/rollouts/rollouts.js';
import { currentServicesOf, deployedServiceOf, findProject } from '../core/state/projects.js';
import { isReservationRetained, needsUnreserve } from '../core/state/reservation-states.js';
import { findImportableVolume } from '../core/state/volume-sets.js';
import { findLastHealthyVersion } from '../records/app-versions.js';
import type { App } from '../records/apps.js';
import { appIdFromInstanceId } from '../records/instance-id.js';
import { isRunFinished } from '../records/jobs.js';
import { TEST_APP } from '../records/storage-classes.js';
import { parentGroupId } from '../spec/app-id.js';
import { hasPersistentVolumes } from '../spec/app-traits.js';
import { isDeepEqual } from '../spec/configuration.js';
import { projectNameOf } from '../spec/project-spec.js';
import { sharedVolumesOf } from '../spec/shared-volumes.js';
import { canViewGroup, findGroupRoles, HIDDEN_MEMBERS_MESSAGE, type RolesByGroupId } from './group-roles.js';
import { forbiddenIdMessage, ownerOfRelease, type Permissions, type Workload } from './permissions.js';

type AppsChange = Extract<ServicesChange, { readonly type: 'apps' }>;
/** Authorization check results. Each is a denial reason, or undefined if the check passed. */
type Checks = Iterable<string | undefined>;

/** Returns why the caller may not make the change, or undefined. */
export function authorizeAppChanges(
  permissions: Permissions,
  view: ServicesView,
  change: DefinitionChange,
): string | undefined {
  return firstDenialOf(new AppChecks(permissions, view).of(change));
}

/**
 * Returns why the caller may not change the project and its existing services, or undefined if allowed. A release
 * continues long after the request, so every action that it might take is authorized up front. The release's new
 * definitions are authorized separately (`toDefinitionChange`).
 */
export function authorizeProjectChange(
  permissions: Permissions,
  view: ServicesView,
  jobs: JobsView,
  change: ProjectChange,
): string | undefined {
  return firstDenialOf(new AppChecks(permissions, view).ofProject(jobs, change));
}

function firstDenialOf(checks: Checks): string | undefined {
  for (const reason of checks) if (reason !== undefined) return reason;
  return undefined;
}

export function authorizeJobChange(
  permissions: Permissions,
  view: ServicesView,
  jobs: JobsView,
  change: JobChange,
): string | undefined {
  const id = jobIdInChange(change);
  const current = jobs.findJob(id)?.spec.run;
  const run = 'runId' in change ? jobs.findRun(change.runId) : undefined;
  const changesRuns = change.type === 'delete-job' || change.type === 'set-priority';
  const active = changesRuns ? jobs.runsOf(id).flatMap((one) => (isRunFinished(one) ? [] : one.spec.run)) : [];
  const existing = [current, run?.jobId === id ? run.spec.run : undefined, ...active].filter(
    (one) => one !== undefined,
  );
  for (const workload of new Set(existing)) {
    const reason = permissions.whyNotStop(workload);
    if (reason !== undefined) return permissions.maySee(workload) ? reason : forbiddenIdMessage(id);
  }
  const repeated = change.type === 'retry-run' && run?.given?.hasDefinition ? run.spec : undefined;
  const defined = change.type === 'put-job' ? change.spec : repeated;
  if (defined !== undefined)
    return (
      permissions.whyNotUnderTeamPolicy(defined.run) ??
      permissions.whyNotDefine(defined.run, current) ??
      whyNotUseData(permissions, view, sharedVolumeIdsOf(defined.run)) ??
      (current === undefined ? new AppChecks(permissions, view).ofNewJobName(id, defined.run.role) : undefined)
    );
  if (change.type === 'renew-job' || change.type === 'renew-run' || change.type === 'change-run') return undefined;
  const onlyStops =
    change.type === 'delete-job' || change.type === 'stop-run' || (change.type === 'switch-job' && !change.isEnabled);
  if (onlyStops || current === undefined) return undefined;
  return (
    permissions.whyNotUnderTeamPolicy(current) ??
    firstDenialOf(Array.from(new Set([current, ...active]), (workload) => permissions.whyNotRun(workload)))
  );
}

/** Authorizes the use of the shared and kept volumes that are stored under these app ids. */
function whyNotUseData(permissions: Permissions, view: ServicesView, ids: readonly string[]): string | undefined {
  if (permissions.caller.runAs === undefined || ids.length === 0) return undefined;
  const copies = view.allReservations().filter((one) => ids.includes(one.appId) && !needsUnreserve(one));
  return firstDenialOf(copies.map((one) => permissions.whyNotUseData(one)));
}

function whyNotUseProjectData(permissions: Permissions, view: ServicesView, name: string): string | undefined {
  if (permissions.caller.runAs === undefined) return undefined;
  const ids = view.allReservations().map(({ appId }) => appId);
  return whyNotUseData(
    permissions,
    view,
    ids.filter((id) => projectNameOf(id) === name || id.startsWith(`/${name}:`)),
  );
}

/** Authorizes a new app or job id, or that of a new project's service. A deleted project's name stays with its data. */
function whyNotReuseName(permissions: Permissions, view: ServicesView, id: string): string | undefined {
  const name = projectNameOf(id);
  return name === undefined || view.projects.has(name) ? undefined : whyNotUseProjectData(permissions, view, name);
}

/** Returns the app ids of the volumes that the change would mount, fill, enlarge or delete. `ids` are those that it names. */
function volumeIdsInChange(change: DefinitionChange, ids: readonly string[]): readonly string[] {
  if (change.type === 'apps')
    return change.apps.flatMap(({ id, spec }) =>
      spec === null ? [] : [...sharedVolumeIdsOf(spec), ...(hasPersistentVolumes(spec) ? [id] : [])],
    );
  const affectsOnlyTasks =
    change.type === 'kill' ? !change.wipe : ['cancel', 'reset-delay', 'rollout'].includes(change.type);
  return affectsOnlyTasks ? [] : ids;
}

function sharedVolumeIdsOf(workload: Workload): readonly string[] {
  return sharedVolumesOf(workload).map((volume) => `/${volume}`);
}

/** Returns the ids of the apps that the change names. */
export function appIdsInChange(view: ServicesView, change: DefinitionChange): readonly string[] {
  if (change.type === 'apps') return change.apps.map(({ id }) => id);
  if (change.type === 'delete-orphan') return [appIdFromInstanceId(change.instanceId)];
  if (change.type === 'evacuate' || change.type === 'power-off' || change.type === 'storage-class') return [];
  if (change.type === 'storage-test') return [TEST_APP.id];
  if (change.type === 'mark-restore') return [...new Set(change.volumes.map(({ appId }) => appId))];
  if (change.type === 'kill') return [...new Set(change.instances.map(appIdFromInstanceId))];
  return change.type === 'cancel' ? (view.deployments.get(change.deploymentId)?.affectedApps ?? []) : [change.appId];
}

class AppChecks {
  #groupRoles: RolesByGroupId | undefined;

  constructor(
    private readonly permissions: Permissions,
    private readonly view: ServicesView,
  ) {}

  *of(change: DefinitionChange): Checks {
    const ids = appIdsInChange(this.view, change);
    // A request for a group also changes apps that it does not name, and their ids must not appear in a refusal.
    const ifHidden = change.type === 'apps' && change.groups !== undefined ? HIDDEN_MEMBERS_MESSAGE : undefined;
    for (const id of ids) yield this.#stop(id, ifHidden);
    if (change.type !== 'cancel' && 'force' in change && change.force) yield* this.#cancelLocks(new Set(ids));
    yield* this.#effectsOf(change, ids);
    yield whyNotUseData(this.permissions, this.view, volumeIdsInChange(change, ids));
  }

  *ofProject(jobs: JobsView, change: ProjectChange): Checks {
    const { permissions, view } = this;
    const { name } = change;
    const project = findProject(view, jobs, name);
    if (project !== undefined && !permissions.maySeeOwner(ownerOfRelease(project[0]))) yield forbiddenIdMessage(name);
    const target = targetSpecOf(view, jobs, change);
    for (const spec of [project?.[0].plan.spec, target]) yield spec && permissions.whyNotUseRole(spec.role);
    if (project === undefined) yield this.#addToGroup(`/${name}/service`, `the project ${name}`);
    if (target !== undefined && Object.keys(target.volumes).length > 0)
      yield permissions.whyNotCreateVolumes(target.role);
    const members = project === undefined ? [] : currentServicesOf(view, jobs, project).map(({ service }) => service);
    const ids = new Set([...members, ...Object.values(target?.services ?? {})].map(({ spec }) => spec.id));
    const existing = [...ids].flatMap((id) => deployedServiceOf(view, jobs, id) ?? []);
    for (const service of existing) {
      const workload = workloadOf(service);
      yield permissions.maySee(workload) ? permissions.whyNotStop(workload) : forbiddenIdMessage(service.spec.id);
    }
    // Authorize cancelling conflicting deployments, which a release does even without `force`.
    yield* this.#cancelLocks(ids);
    if (change.action === 'delete') {
      if (!change.deletesVolumes) return;
      yield project && permissions.whyNotDestroyVolumes(project[0].plan.spec.role);
      yield whyNotUseProjectData(permissions, view, name);
      return;
    }
    // The caller must be allowed to run everything that a rollback could restore: the current services and, if the
    // latest release has not succeeded, the services that it would have restored.
    const open = project?.[0].state === 'succeeded' ? undefined : project?.[0].plan;
    const inherited = Object.values((open?.action === 'rollback' ? open.spec.services : open?.before) ?? {});
    for (const service of [...members, ...existing, ...inherited])
      if (service !== null) yield permissions.whyNotRun(workloadOf(service));
  }

  /** Authorizes a new name, written like an app id. Existing apps and subgroups keep the names below them for their roles. */
  ofNewName(id: string, subject: string): string | undefined {
    const { permissions, view } = this;
    if (permissions.mayUseAllRoles) return undefined;
    const [, first = '', ...rest] = id.split('/');
    const delegated = rest
      .map((_, depth) => ['', first, ...rest.slice(0, depth)].join('/'))
      .flatMap((parent, depth) => view.apps.get(parent)?.spec.role ?? (depth > 0 ? (this.#rolesOf(parent) ?? []) : []))
      .find((role) => permissions.mayUseRole(role));
    const ofProject = rest.length === 0 ? undefined : view.projects.get(first)?.[0].plan.spec.role;
    return permissions.whyNotUseName(id.slice(1), delegated ?? ofProject, subject);
  }

  ofNewJobName(id: string, role: string): string | undefined {
    const name = id.replaceAll('.', '/');
    // The core refuses a job in a project of another role, and clients rely on its status 409.
    if (this.view.projects.has(projectNameOf(id) ?? '')) return this.permissions.whyNotUseName(name, role, id);
    return whyNotReuseName(this.permissions, this.view, id) ?? this.ofNewName(`/${name}`, id);
  }

  #effectsOf(change: DefinitionChange, ids: readonly string[]): Checks {
    const { permissions, view } = this;
    switch (change.type) {
      case 'apps':
        return this.#define(change);
      case 'kill':
        return change.wipe
          ? [...ids.map((id) => this.#destroyVolumes(id)), ...this.#destroyKeptVolumes(change.instances)]
          : [];
      case 'cancel':
        return change.force ? [] : this.#revert(view.deployments.get(change.deploymentId));
      case 'delete-orphan':
        return view
          .orphans()
          .filter(({ instanceId }) => instanceId === change.instanceId)
          .map(({ role }) => permissions.whyNotDestroyVolumes(role));
      case 'dismiss-volume':
        return view
          .allReservations()
          .filter(({ instanceId }) => instanceId === change.instanceId)
          .map(({ role }) => permissions.whyNotDestroyVolumes(role));
      case 'create-reservation':
      case 'expect-pause':
      case 'grow-volume':
      case 'finish-import': {
        const app = view.apps.get(change.appId);
        const shared = findImportableVolume(view, change.appId);
        const users = [
          ...(app === undefined ? [] : [app.spec]),
          ...(shared?.set?.apps ?? []),
          ...(shared?.set?.jobs ?? []),
        ];
        const isImport = change.type === 'create-reservation' || change.type === 'finish-import';
        return [
          isImport ? permissions.whyNotImportVolumes() : undefined,
          shared && permissions.whyNotCreateVolumes(shared.role),
          ...users.map((one) => permissions.whyNotRun(one)),
        ];
      }
      case 'mark-restore':
        return change.volumes.flatMap(({ appId, instanceId }) => [
          ...this.#effectsOf({ type: 'finish-import', appId, instanceId }, ids),
        ]);
      case 'evacuate':
        return [permissions.whyNotDrainAgents()];
      case 'power-off':
        return [permissions.whyNotAdminister('release the volumes of a machine that is switched off')];
      case 'storage-class':
        return [permissions.whyNotAdminister('change storage classes')];
      case 'storage-test':
        return [permissions.whyNotAdminister('test storage classes')];
      case 'adopt-volume':
        return [permissions.whyNotAdminister('adopt volumes')];
      case 'reset-delay':
        return [];
      case 'rollout': {
        const target = change.action === 'abort' ? this.#abortTarget(change.appId) : view.apps.get(change.appId);
        return [target && permissions.whyNotRun(target.spec)];
      }
    }
  }

  #abortTarget(id: string): App | undefined {
    const rollout = this.view.rolloutOf(id);
    const versions = this.view.versionsOf(id);
    if (rollout !== undefined && isRolloutHalted(rollout)) return findLastHealthyVersion(versions);
    return versions.find(({ lastConfigChangeAt }) => lastConfigChangeAt === rollout?.from);
  }

  *#define({ apps, groups = [] }: AppsChange): Checks {
    for (const app of apps) yield this.#defineApp(app);
    if (!this.permissions.mayUseAllRoles) for (const group of groups) yield this.#defineGroup(group);
  }

  #defineApp({ id, spec }: AppChange): string | undefined {
    if (spec === null) return this.#destroyVolumes(id);
    const before = this.view.apps.get(id)?.spec;
    // An app that violates a since-tightened team policy can still be scaled down.
    const onlyShrinks =
      before !== undefined &&
      spec.instances < before.instances &&
      isDeepEqual({ ...spec, instances: before.instances }, before);
    return (
      (onlyShrinks ? undefined : this.permissions.whyNotUnderTeamPolicy(spec)) ??
      this.permissions.whyNotDefine(spec, before) ??
      (before === undefined ? this.#addToGroup(id) : undefined)
    );
  }

  *#revert(deployment: Deployment | undefined): Checks {
    for (const [id, app] of Object.entries(deployment?.original ?? {}))
      yield app === null ? this.#destroyVolumes(id) : this.permissions.whyNotRun(app.spec);
    if (deployment === undefined || this.permissions.mayUseAllRoles) return;
    for (const group of buildGroupRevertChanges(this.view, deployment)) yield this.#defineGroup(group);
  }

  /**
   * Authorizes cancelling the deployments that conflict with a forced change, which also stops their work on other
   * apps.
   */
  *#cancelLocks(ids: ReadonlySet<string>): Checks {
    for (const { affectedApps, id } of this.view.deployments.values())
      if (affectedApps.some((app) => ids.has(app)) && affectedApps.some((app) => this.#stop(app) !== undefined))
        yield `Cannot cancel deployment ${id}: it also changes apps that you may not change. Wait until it has finished`;
  }

  #stop(id: string, ifHidden = forbiddenIdMessage(id)): string | undefined {
    const spec = this.view.apps.get(id)?.spec;
    const reason = spec && this.permissions.whyNotStop(spec);
    return spec === undefined || reason === undefined || this.permissions.maySee(spec) ? reason : ifHidden;
  }

  #destroyKeptVolumes(instanceIds: readonly string[]): readonly (string | undefined)[] {
    const kept = this.view
      .allReservations()
      .filter(({ instanceId, isKept }) => isKept && instanceIds.includes(instanceId));
    return kept.map(({ role }) => this.permissions.whyNotDestroyVolumes(role));
  }

  #destroyVolumes(id: string): string | undefined {
    const reservations = this.view
      .reservationsOf(id)
      .filter((one) => isReservationRetained(one) || one.state === 'lost');
    const roles = [...new Set(reservations.map(({ role }) => role))];
    return roles.map((role) => this.permissions.whyNotDestroyVolumes(role)).find((reason) => reason !== undefined);
  }

  /**
   * Authorizes creating an app or group. Its nearest existing ancestor group must have no role, or a role that the
   * caller may use.
   */
  #addToGroup(id: string, subject = id, name = id): string | undefined {
    const kept = whyNotReuseName(this.permissions, this.view, id);
    if (kept !== undefined || this.permissions.mayUseAllRoles) return kept;
    const reserved = this.ofNewName(name, subject);
    if (reserved !== undefined) return reserved;
    for (let group = parentGroupId(id); group !== '/'; group = parentGroupId(group)) {
      const roles = this.#rolesOf(group);
      if (roles === undefined) continue;
      const isOpen = roles.length === 0 || roles.some((role) => this.permissions.mayUseRole(role));
      return isOpen ? undefined : `Cannot create ${subject}: the group ${forbiddenIdMessage(group)}`;
    }
    return undefined;
  }

  /**
   * Authorizes a change to a group's settings. They affect every member, so the caller needs all of the group's roles.
   */
  #defineGroup(group: GroupChange): string | undefined {
    const { id } = group;
    const before = this.view.groups.get(id);
    const isGone = 'isGone' in group;
    if (!isGone && before?.enforceRole === group.enforceRole && isDeepEqual(before.dependencies, group.dependencies))
      return undefined;
    if (!isGone && group.enforceRole && !this.permissions.mayUseRole(id.slice(1)))
      return `Cannot set enforceRole on ${id}: you may not use role ${id.slice(1)}`;
    const roles = id === '/' ? [] : this.#rolesOf(id);
    if (roles === undefined) return this.#addToGroup(id, id, `${id}/`);
    if (!canViewGroup(roles, this.permissions)) return HIDDEN_MEMBERS_MESSAGE;
    const isTheirs = roles.length > 0 && roles.every((role) => this.permissions.mayUseRole(role));
    return isTheirs ? undefined : `Cannot change the group ${id}: it does not belong to your roles alone`;
  }

  #rolesOf(group: string): readonly string[] | undefined {
    this.#groupRoles ??= findGroupRoles(this.view);
    const roles = this.#groupRoles.get(group);
    return roles && [...roles];
  }
}
