/**
 * Translates apps and jobs into the actions and objects of the shared rules (src/security/rules), as the master does for tasks. This file has no
 * rules of its own. Pure.
 *
 * Invariant: a caller needs every permission that the scheduler uses on the caller's behalf.
 */

import { type Caller, levelNameOf, SERVICES_PRINCIPAL } from '../../security/caller.js';
import type { Action } from '../../security/rules/actions.js';
import type { ActionObject, Approver } from '../../security/rules/approver.js';
import { matchesRolePattern } from '../../security/rules/matching.js';
import { whyNameIsReserved } from '../../security/rules/names.js';
import { isRootUser, mayActAsRoot } from '../../security/rules/root-user.js';
import { isBoundTo } from '../../security/rules/shares.js';
import { type ContainerNeed, findRoleViolation } from '../../security/rules/team-policy.js';
import { fallbackRoleOf, NO_TEAMS, soleTeamName, type Teams, teamOf } from '../../security/rules/teams.js';
import { workloadOf } from '../core/read/project-definitions.js';
import type { Release } from '../records/projects.js';
import type { Reservation } from '../records/reservations.js';
import type { CallerDefaults, TeamDefaults } from '../spec/account-defaults.js';
import type { AppSpec } from '../spec/app-spec.js';
import { hasDockerSemantics, hostUsersOf, isResidentApp } from '../spec/app-traits.js';
import type { SharedVolumeMount } from '../spec/common-spec.js';
import { usesCsiVolumes } from '../spec/csi-volume.js';
import { dockerEngineOnlyFields, mayUseDockerEngine } from '../spec/images/docker-requirements.js';
import { gainsCapabilities, type ImageWorkload, ROOT_USER } from '../spec/images/image-semantics.js';
import type { RunSpec } from '../spec/job-spec.js';
import type { PodSpec } from '../spec/pod-spec.js';
import { needsOfWorkload } from './workload-needs.js';

/** The part of an app, pod or job that authorization looks at. */
export interface Workload extends ImageWorkload {
  readonly pod?: PodSpec | undefined;
  readonly sharedVolumes?: readonly SharedVolumeMount[] | undefined;
}

/** The role and users that determine who may see a workload. An empty user is the default user. */
export interface WorkloadOwner {
  readonly role: string;
  readonly users: readonly string[];
}

export function ownerOf(workload: Workload): WorkloadOwner {
  return { role: workload.role, users: hostUsersOf(workload) };
}

/**
 * Returns the release's role and the users of all its services, so that only a caller who may see every service sees
 * the release.
 */
export function ownerOfRelease({ plan: { spec } }: Release): WorkloadOwner {
  const users = Object.values(spec.services).flatMap((service) => ownerOf(workloadOf(service)).users);
  return { role: spec.role, users: [...new Set(users)] };
}

/**
 * A caller's permissions on apps and jobs. The `why...` methods return the denial reason, or undefined if the action is
 * allowed.
 */
export class Permissions {
  readonly #approver: Approver;
  /** The framework's user, which is also the default user of its tasks. */
  readonly #defaultUser: string;
  /** True if no app or job is hidden from the caller. */
  readonly seesAll: boolean;

  constructor(
    readonly caller: Caller,
    approver: Approver,
    defaultUser: string,
    readonly teams: Teams = NO_TEAMS,
  ) {
    this.#approver = approver;
    this.#defaultUser = defaultUser;
    this.seesAll = approver.approvesAll(caller, 'view_frameworks') && approver.approvesAll(caller, 'view_tasks');
  }

  /**
   * The caller's default role and user. A definition that uses them is still authorized as usual. A pattern such as
   * `web/%` matches many roles, so it yields no default.
   */
  get defaults(): CallerDefaults {
    const [role, user] = [this.caller.roles, this.caller.runAs].map((names) =>
      names?.length === 1 ? names[0] : undefined,
    );
    return {
      role: role?.endsWith('/%') ? undefined : (role ?? this.teams.get(soleTeamName(this.caller.roles) ?? '')?.name),
      fallbackRole: fallbackRoleOf(this.caller.roles),
      user: user === this.#defaultUser ? undefined : user,
      chooseHostUser: (workload) => this.#chooseHostUser(workload),
      ofTeam: (inRole) => this.#teamDefaults(inRole),
    };
  }

  #teamDefaults(role: string): TeamDefaults | undefined {
    const policy = teamOf(this.teams, role)?.policy;
    return (
      policy && {
        user: policy.host_user === this.#defaultUser ? undefined : policy.host_user,
        networks: policy.networks,
      }
    );
  }

  /**
   * Picks the first host user that the caller may run tasks as. `user` may exist only in the image, so it is tried last
   * unless the account is bound to it.
   */
  #chooseHostUser({ role, user }: Workload): string {
    const ofTeam = teamOf(this.teams, role)?.policy.host_user;
    if (ofTeam !== undefined) return ofTeam;
    const { runAs = [] } = this.caller;
    const candidates = [ROOT_USER, runAs.find((one) => one === user), this.#defaultUser, ...runAs, user];
    return candidates.find((one) => one && this.#may('run_tasks', inRole(role, one))) ?? this.#defaultUser;
  }

  /** Checks the account's level, before the request's object is known. */
  whyNotEnter(isChange: boolean): string | undefined {
    if (this.#may(isChange ? 'change_apps' : 'view_apps')) return undefined;
    const [verb, needed] = isChange ? ['change', 'deploy or operate'] : ['read', 'view or operate'];
    return this.#describeLevel(`${verb} apps and jobs`, needed);
  }

  /** Authorizes moving all instances off an agent. A caller who may drain it could kill them anyway. */
  whyNotDrainAgents(): string | undefined {
    return this.#may('drain_agents')
      ? undefined
      : `${this.#name} may not drain agents: level admin and drain_agents are required`;
  }

  whyNotReadMetrics(): string | undefined {
    const isAllowed = this.#may('get_endpoints', { value: '/metrics/snapshot' });
    return isAllowed ? undefined : `${this.#name} may not read metrics: level view and get_endpoints are required`;
  }

  maySee(workload: Workload): boolean {
    return this.seesAll || this.maySeeOwner(ownerOf(workload));
  }

  /** Whether the caller's request counts appear in the app's problems and views. Viewing another team is not enough. */
  mayReportOn(app: Workload): boolean {
    return this.maySee(app) && (this.caller.roles === undefined || isBoundTo(this.caller.roles, app.role));
  }

  /** Whether those counts may also fail a release. Without `app`, only the account's level is checked. */
  mayJudgeReleases(app: Workload | undefined): boolean {
    if (this.caller.isIngress === true) return true;
    return (
      this.#may('change_apps') && (app === undefined || (this.whyNotStop(app) ?? this.whyNotRun(app)) === undefined)
    );
  }

  maySeeOwner({ role, users }: WorkloadOwner): boolean {
    return (
      this.maySeeRole(role) && users.every((user) => this.#may('view_tasks', inRole(role, user || this.#defaultUser)))
    );
  }

  /** False if every app and job of the role is hidden from the caller. */
  maySeeRole(role: string): boolean {
    return this.#may('view_frameworks', inRole(role, this.#defaultUser));
  }

  /** Whether the masters would list a secret with these roles to the caller. */
  maySeeSecret(roles: readonly string[]): boolean {
    return this.#may('view_secrets', { roles });
  }

  get isAdmin(): boolean {
    return this.#may('administer');
  }

  get mayUseAllRoles(): boolean {
    return this.#approver.approvesAll(this.caller, 'register_frameworks');
  }

  mayUseRole(role: string): boolean {
    return this.#may('register_frameworks', { value: role });
  }

  whyNotUseRole(role: string): string | undefined {
    if (this.mayUseRole(role)) return undefined;
    const fix = `. Set --role, or "role" in the definition, to one of: ${this.caller.roles?.join(', ')}`;
    return `${this.#name} may not use role ${role}${this.#hint('register_frameworks', role) || fix}`;
  }

  /**
   * Authorizes starting the workload's tasks, which requires its role and all of its users. Persistent volumes also
   * require permission to reserve resources.
   */
  whyNotRun(workload: Workload): string | undefined {
    const { container, pod, role } = workload;
    if (!this.mayUseRole(role)) return this.whyNotUseRole(role);
    const setting = hasDockerSemantics(workload) ? '--host-user, or "hostUser"' : '--user, or "user"';
    const userFix = `. Set ${setting} in the definition, to one of: ${this.caller.runAs?.join(', ')}`;
    const whyNotAsUser = this.#whyNotAsUsers(workload, userFix);
    const engineFix =
      hasDockerSemantics(workload) && mayUseDockerEngine(workload)
        ? '. A Docker engine needs root, so leave out --runtime docker'
        : '';
    if (whyNotAsUser !== undefined) return `${whyNotAsUser}${engineFix}`;
    const engineKeys = dockerEngineOnlyFields(workload);
    const hasRootPower =
      mayUseDockerEngine(workload) ||
      engineKeys.length > 0 ||
      (pod?.containers ?? [container]).some((one) => one?.linuxInfo !== undefined);
    if (hasRootPower && !mayActAsRoot(this.caller))
      return `${this.#name} may not run tasks as root, which Docker engine containers and linuxInfo require`;
    if (gainsCapabilities(workload) && !mayActAsRoot(this.caller))
      return `${this.#name} may not run tasks as root, which capabilities beyond the default set require. Remove them from "cap_add"`;
    if (usesCsiVolumes(workload) && (!mayActAsRoot(this.caller) || this.#whyNotAsUsers({ role, user: ROOT_USER })))
      return `${this.#name} may not run tasks as root, which CSI volumes require. Remove the volume, or ask an administrator`;
    if (engineKeys.length > 0 && !mayUseDockerEngine(workload))
      return `Cannot use ${engineKeys.join(' and ')} with host user ${workload.hostUser}: containers of a Docker engine need "hostUser": "root" and the permission to run tasks as root`;
    return isResidentApp(workload) ? this.whyNotCreateVolumes(role) : undefined;
  }

  /**
   * Returns why the workload violates its team's policy, or undefined if it complies. This rejects definitions whose
   * launches the masters would always refuse.
   */
  whyNotUnderTeamPolicy(workload: AppSpec | RunSpec): string | undefined {
    if (this.teams.size === 0 || !this.mayUseRole(workload.role)) return undefined;
    return findRoleViolation(this.teams, workload.role, this.needsOf(workload));
  }

  /** Authorizes the name of a new app, group or job. `owner` is the role of its project or subgroup. */
  whyNotUseName(name: string, owner: string | undefined, subject: string): string | undefined {
    const cause = whyNameIsReserved(this.teams, this.caller.roles, name, owner);
    return cause && `Cannot create ${subject}: ${cause}`;
  }

  needsOf(workload: AppSpec | RunSpec): readonly ContainerNeed[] {
    return needsOfWorkload(workload, this.#defaultUser);
  }

  /**
   * Authorizes creating or updating a definition. Enabling Docker Engine requires permission to run as root, because it
   * runs images as root regardless of the task's user. Stored definitions that may already use it are exempt.
   */
  whyNotDefine(workload: Workload, before: Workload | undefined): string | undefined {
    const gainsEngine =
      mayUseDockerEngine(workload) &&
      (before === undefined || !mayUseDockerEngine(before) || hasDockerSemantics(before));
    const reason = this.whyNotRun(workload);
    if (reason !== undefined || !gainsEngine) return reason;
    return this.#whyNotAsUsers({ role: workload.role, user: ROOT_USER });
  }

  /**
   * Authorizes killing, replacing or deleting tasks, with the same permission that the master requires for a kill. An
   * account bound to users may manage only those users' apps.
   */
  whyNotStop(workload: Workload): string | undefined {
    const { role } = workload;
    return (
      this.#whyNot(['teardown_frameworks'], inRole(role, SERVICES_PRINCIPAL), `stop tasks in role ${role}`) ??
      (this.caller.runAs === undefined ? undefined : this.#whyNotAsUsers(workload))
    );
  }

  /**
   * Authorizes mounting, replacing or deleting data that can outlive its workloads. A team's data belongs to all its
   * members, even after its host user has changed.
   */
  whyNotUseData({ appId, hostUsers = [], role }: Reservation): string | undefined {
    const { runAs } = this.caller;
    if (runAs === undefined || !this.mayUseRole(role) || teamOf(this.teams, role) !== undefined) return undefined;
    const user = hostUsers.map((one) => one || this.#defaultUser).find((one) => !runAs.includes(one));
    return (
      user &&
      `${this.#name} may not use or delete the data of ${appId.slice(1)}: it belongs to the user ${user}. Choose another name, or ask that user or an administrator`
    );
  }

  whyNotCreateVolumes(role: string): string | undefined {
    return this.#whyNot(['reserve_resources', 'create_volumes'], { value: role }, `create volumes in role ${role}`);
  }

  whyNotDestroyVolumes(role: string): string | undefined {
    const [object, what] = [{ value: SERVICES_PRINCIPAL, roles: [role] }, `destroy volumes in role ${role}`];
    const reason = this.#whyNot(['destroy_volumes', 'unreserve_resources'], object, what);
    return reason !== undefined && this.caller.level === 'deploy' ? this.#describeLevel(what, 'operate') : reason;
  }

  /** Authorizes the steps of an import, a move or a restore, which change the data on which a service starts. */
  whyNotImportVolumes(): string | undefined {
    return this.#may('import_volumes') ? undefined : this.#describeLevel('import or restore volumes', 'operate');
  }

  whyNotAdminister(what: string): string | undefined {
    return this.isAdmin ? undefined : this.#describeLevel(what, 'admin');
  }

  #describeLevel(what: string, needed: string): string {
    return `${this.#name} may not ${what}: level ${needed} is required, but the account has level ${levelNameOf(this.caller)}`;
  }

  /**
   * Authorizes running tasks as each of the workload's users. Appends `fix` if the denial is due to the account's user
   * binding.
   */
  #whyNotAsUsers(workload: Workload, fix = ''): string | undefined {
    const user = this.#usersOf(workload).find((one) => !this.#may('run_tasks', inRole(workload.role, one)));
    if (user === undefined) return undefined;
    const isOutOfBounds = this.caller.runAs?.includes(user) === false;
    const rules = isRootUser(user) ? '--no-root-submissions, and run_tasks in --acls' : 'run_tasks in --acls';
    return `${this.#name} may not run tasks as ${user}${isOutOfBounds ? fix : ` (see ${rules})`}`;
  }

  #whyNot(actions: readonly Action[], object: ActionObject, what: string): string | undefined {
    const denied = actions.find((action) => !this.#may(action, object));
    return denied === undefined
      ? undefined
      : `${this.#name} may not ${what}${this.#hint(denied, object.roles?.[0] ?? object.value ?? '')}`;
  }

  /** Returns a hint that points to --acls, or '' if the denial is due to the account's role binding. */
  #hint(action: Action, role: string): string {
    const isOutOfBounds = this.caller.roles?.some((bound) => matchesRolePattern(bound, role)) === false;
    return isOutOfBounds ? '' : ` (see ${action} in --acls)`;
  }

  #usersOf(workload: Workload): readonly string[] {
    return ownerOf(workload).users.map((user) => user || this.#defaultUser);
  }

  #may(action: Action, object?: ActionObject): boolean {
    return this.#approver.approves(this.caller, action, object);
  }

  get #name(): string {
    return this.caller.principal ?? 'An anonymous client';
  }
}

/** Returns the error message for a requested id that the caller may not see. */
export function forbiddenIdMessage(id: string): string {
  return `${id} belongs to a role that you may not use. Choose another id`;
}

function inRole(role: string, value: string): ActionObject {
  return { value, owner: SERVICES_PRINCIPAL, roles: [role] };
}
