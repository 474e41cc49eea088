/**
 * Decides which objects a restricted caller may view, as in Mesos. Frameworks, tasks and executors are authorized by
 * their user and role, and resources by their reservation and allocation roles. Hidden objects are omitted silently.
 */

import type { ResourceEntry } from '../../../../offers/resources/resource-kind.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import { type Caller, visibleRoles } from '../../../../security/caller.js';
import type { Action } from '../../../../security/rules/actions.js';
import { type ActionObject, type Approver, canViewFramework } from '../../../../security/rules/approver.js';
import type { Symptom } from '../../../../wire/gen/mesoctl-problems.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { ExecutorView, FrameworkAuthorizationScope, OfferView, TaskView } from '../model/view.js';
import { toFrameworkActionObject } from './authorization.js';

type Frameworks = ReadonlyMap<string, { readonly scope: FrameworkAuthorizationScope }>;

/** Lookup tables for active and completed frameworks. */
interface FrameworkTables {
  readonly frameworks: Frameworks;
  readonly completedFrameworks: Frameworks;
}

/** Describes which parts of a visible framework the caller may view. */
export interface FrameworkVisibility {
  /** False if the framework also has roles that the caller may not see. */
  readonly isFullyVisible: boolean;
  /** The framework's info, without the roles that the caller may not see. */
  readonly info: mesos.FrameworkInfo;
  includesRole(role: string): boolean;
  seesTasksOf(role: string, user: string | undefined): boolean;
  seesTask(task: Pick<TaskView, 'user' | 'resources'>): boolean;
  seesExecutor(executor: Pick<ExecutorView, 'info' | 'resources'>): boolean;
}

export class ViewAuthorizer {
  readonly #approver: Approver;
  readonly #caller: Caller;
  readonly #tables: FrameworkTables;
  readonly #seesAllRoles: boolean;
  readonly #visibilities = new WeakMap<
    FrameworkAuthorizationScope,
    { readonly visibility: FrameworkVisibility | undefined }
  >();
  readonly #agentInfos = new WeakMap<mesos.AgentInfo, mesos.AgentInfo>();

  constructor(approver: Approver, caller: Caller, { completedFrameworks, frameworks }: FrameworkTables) {
    this.#approver = approver;
    this.#caller = caller;
    this.#tables = { completedFrameworks, frameworks };
    this.#seesAllRoles = approver.approvesAll(caller, 'view_roles');
  }

  /**
   * The roles to which the caller's account is restricted, and which it sees completely. Undefined if other rules
   * apply.
   */
  get boundTo(): string[] | undefined {
    const roles = visibleRoles(this.#caller);
    return roles === undefined || this.#caller.level === 'framework' ? undefined : [...roles];
  }

  /** Authorizes a read that does not refer to a specific object. */
  may(action: 'get_maintenance_schedules' | 'get_maintenance_statuses' | 'view_flags'): boolean {
    return this.#approver.approves(this.#caller, action);
  }

  /** Returns the caller's visibility of a framework, or undefined if the framework is hidden entirely. */
  of(scope: FrameworkAuthorizationScope): FrameworkVisibility | undefined {
    const known = this.#visibilities.get(scope);
    if (known !== undefined) return known.visibility;
    const visibility = this.#evaluate(scope);
    this.#visibilities.set(scope, { visibility });
    return visibility;
  }

  ofFramework(id: string): FrameworkVisibility | undefined {
    const { completedFrameworks, frameworks } = this.#tables;
    const framework = frameworks.get(id) ?? completedFrameworks.get(id);
    return framework === undefined ? undefined : this.of(framework.scope);
  }

  seesOffer({ frameworkId, role }: Pick<OfferView, 'frameworkId' | 'role'>): boolean {
    return this.ofFramework(frameworkId)?.includesRole(role) === true;
  }

  #evaluate(scope: FrameworkAuthorizationScope): FrameworkVisibility | undefined {
    const { info } = scope;
    const approves = (action: Action, object: ActionObject) => this.#approver.approves(this.#caller, action, object);
    const framework = toFrameworkActionObject(scope, info.user);
    if (!canViewFramework(approves, framework)) return undefined;
    // Cache the authorization decision per role and user.
    const cached = (action: Action) => {
      const byRole = new Map<string | undefined, Map<string, boolean>>();
      return (role: string | undefined, user = info.user) => {
        const byUser = byRole.get(role) ?? new Map<string, boolean>();
        const known = byUser.get(user);
        if (known !== undefined) return known;
        const sees = approves(action, toFrameworkActionObject(scope, user, role));
        byRole.set(role, byUser.set(user, sees));
        return sees;
      };
    };
    const roles = cached('view_frameworks');
    const tasks = cached('view_tasks');
    const executors = cached('view_executors');
    const isFullyVisible = approves('view_frameworks', framework);
    return {
      isFullyVisible,
      info: isFullyVisible ? info : { ...info, roles: info.roles?.filter((role) => roles(role)) },
      includesRole: (role) => roles(role),
      seesTasksOf: tasks,
      seesTask: ({ user, resources }) => tasks(resources.allocationRole, user),
      seesExecutor: (executor) => executors(executor.resources.allocationRole, executor.info.command?.user),
    };
  }

  seesRole(role: string): boolean {
    return this.#seesAllRoles || this.#approver.approves(this.#caller, 'view_roles', { value: role });
  }

  /**
   * Whether the caller may see a symptom. This requires permission to view the affected tasks, or to view the role if
   * the symptom names no framework. False for a symptom without a role.
   */
  readonly seesSymptom = ({ framework_id, role, user }: Pick<Symptom, 'framework_id' | 'role' | 'user'>): boolean => {
    if (role === undefined) return false;
    if (framework_id === undefined) return this.seesRole(role);
    return this.ofFramework(framework_id)?.seesTasksOf(role, user) === true;
  };

  seesSecret(roles: readonly string[]): boolean {
    return this.#approver.approves(this.#caller, 'view_secrets', { roles });
  }

  seesQuota(role: string): boolean {
    return this.#approver.approves(this.#caller, 'get_quotas', { value: role });
  }

  /** Returns the resources whose reservation and allocation roles are all visible. */
  resources(resources: Resources): Resources {
    return this.#seesAllRoles ? resources : resources.filter((entry) => this.#seesEntry(entry));
  }

  /** Returns the resources whose reservation roles are visible, regardless of their allocation role. */
  reserved(resources: Resources): Resources {
    return this.#seesAllRoles ? resources : resources.filter(({ kind }) => this.#seesRolesOf(kind.reservations));
  }

  #seesEntry({ kind, allocationRole }: ResourceEntry): boolean {
    return this.#seesRolesOf(kind.reservations) && (allocationRole === undefined || this.seesRole(allocationRole));
  }

  agentInfo(info: mesos.AgentInfo): mesos.AgentInfo {
    if (this.#seesAllRoles || info.resources === undefined) return info;
    const known = this.#agentInfos.get(info);
    if (known !== undefined) return known;
    const resources = info.resources.filter(
      ({ reservations = [], role }) => this.#seesRolesOf(reservations) && (role === undefined || this.seesRole(role)),
    );
    const filtered = { ...info, resources };
    this.#agentInfos.set(info, filtered);
    return filtered;
  }

  #seesRolesOf(reservations: readonly mesos.Resource_ReservationInfo[]): boolean {
    return reservations.every(({ role }) => role === undefined || this.seesRole(role));
  }
}
