/**
 * What somebody who may not see everything sees of single things, as in Mesos: frameworks, tasks and executors by their users and their own roles, resources by the
 * roles that they are reserved and allocated to. Nobody is told that something is kept from them.
 */
import type { ResourceEntry, Resources } from '../../../../offers/resources/resources.js';
import type { Caller } from '../../../../security/caller.js';
import type { Action } from '../../../../security/rules/actions.js';
import { type ActionObject, type Approver, seesFramework } from '../../../../security/rules/approver.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { ExecutorView, FrameworkScope, OfferView, TaskView } from '../model/view.js';
import { frameworkObject } from './rights.js';

type Frameworks = ReadonlyMap<string, { readonly scope: FrameworkScope }>;

/** Where frameworks are found, also those that have ended. */
interface Books {
  readonly frameworks: Frameworks;
  readonly completedFrameworks: Frameworks;
}

/** Of a framework that is seen. */
export interface Sight {
  /** False if the framework also has roles that the caller may not see. */
  readonly isWhole: boolean;
  /** The framework's info without those roles. */
  readonly info: mesos.FrameworkInfo;
  includesRole(role: string): boolean;
  seesTask(task: Pick<TaskView, 'message' | 'resources'>): boolean;
  seesExecutor(executor: Pick<ExecutorView, 'info' | 'resources'>): boolean;
}

export class Eyes {
  readonly #approver: Approver;
  readonly #caller: Caller;
  readonly #books: Books;
  readonly #seesAllRoles: boolean;
  readonly #sights = new WeakMap<FrameworkScope, { readonly sight: Sight | undefined }>();
  readonly #agentInfos = new WeakMap<mesos.AgentInfo, mesos.AgentInfo>();

  constructor(approver: Approver, caller: Caller, { completedFrameworks, frameworks }: Books) {
    this.#approver = approver;
    this.#caller = caller;
    this.#books = { completedFrameworks, frameworks };
    this.#seesAllRoles = approver.approvesAll(caller, 'view_roles');
  }

  /** Roles of the account, of which it sees everything; undefined: other rules say what it sees. */
  get boundTo(): string[] | undefined {
    const { level, roles } = this.#caller;
    return roles === undefined || level === 'framework' ? undefined : [...roles];
  }

  /** What concerns no single thing. */
  may(action: 'get_maintenance_schedules' | 'get_maintenance_statuses' | 'view_flags'): boolean {
    return this.#approver.approves(this.#caller, action);
  }

  /** undefined: the framework is not seen, nor anything of it. */
  of(scope: FrameworkScope): Sight | undefined {
    const known = this.#sights.get(scope);
    if (known !== undefined) return known.sight;
    const sight = this.#look(scope);
    this.#sights.set(scope, { sight });
    return sight;
  }

  ofFramework(id: string): Sight | undefined {
    const { completedFrameworks, frameworks } = this.#books;
    const framework = frameworks.get(id) ?? completedFrameworks.get(id);
    return framework === undefined ? undefined : this.of(framework.scope);
  }

  seesOffer({ frameworkId, role }: Pick<OfferView, 'frameworkId' | 'role'>): boolean {
    return this.ofFramework(frameworkId)?.includesRole(role) === true;
  }

  #look(scope: FrameworkScope): Sight | undefined {
    const { info } = scope;
    const approves = (action: Action, object: ActionObject) => this.#approver.approves(this.#caller, action, object);
    const framework = frameworkObject(scope, info.user);
    if (!seesFramework(approves, framework)) return undefined;
    // The rules are asked once for each pair of role and user.
    const cached = (action: Action) => {
      const byRole = new Map<string | undefined, Map<string, boolean>>();
      return (role: string | undefined, user = info.user) => {
        const byUser = byRole.get(role) ?? new Map<string, boolean>();
        const known = byUser.get(user);
        if (known !== undefined) return known;
        const sees = approves(action, frameworkObject(scope, user, role));
        byRole.set(role, byUser.set(user, sees));
        return sees;
      };
    };
    const roles = cached('view_frameworks');
    const tasks = cached('view_tasks');
    const executors = cached('view_executors');
    const isWhole = approves('view_frameworks', framework);
    return {
      isWhole,
      info: isWhole ? info : { ...info, roles: info.roles?.filter((role) => roles(role)) },
      includesRole: (role) => roles(role),
      seesTask: ({ message, resources }) => tasks(resources.allocationRole, message.user),
      seesExecutor: (executor) => executors(executor.resources.allocationRole, executor.info.command?.user),
    };
  }

  seesRole(role: string): boolean {
    return this.#seesAllRoles || this.#approver.approves(this.#caller, 'view_roles', { value: role });
  }

  seesQuota(role: string): boolean {
    return this.#approver.approves(this.#caller, 'get_quotas', { value: role });
  }

  /** The part that is reserved and allocated to roles that are seen. */
  resources(resources: Resources): Resources {
    return this.#seesAllRoles ? resources : resources.filter((entry) => this.#seesEntry(entry));
  }

  /** The part whose reservations are seen, whoever has it. */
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
    const seen = { ...info, resources };
    this.#agentInfos.set(info, seen);
    return seen;
  }

  #seesRolesOf(reservations: readonly mesos.Resource_ReservationInfo[]): boolean {
    return reservations.every(({ role }) => role === undefined || this.seesRole(role));
  }
}
