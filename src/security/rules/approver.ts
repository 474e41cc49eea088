/**
 * The authorization interface. Implementations are pure and fast, because cores call them within a step and for each
 * item of a filtered response.
 */
import { reject } from '../../base/rejection.js';
import type { Caller } from '../caller.js';
import type { Action } from './actions.js';

/** The object of an action. Fill in every field that applies, because an account may be restricted by any of them. */
export interface ActionObject {
  /**
   * The role, user, principal or path that rules match against (see actions.ts). Empty for a framework without a
   * principal.
   */
  readonly value?: string | undefined;
  /** Principal of the framework that owns the object. */
  readonly owner?: string | undefined;
  /**
   * The object's roles: one for a task, executor or app, and all roles for a framework. A role-restricted account needs
   * every one.
   */
  readonly roles?: readonly string[] | undefined;
  /**
   * All Unix users that the object runs as, if `value` alone does not name them. An account that is restricted to
   * certain users must be allowed all of them.
   */
  readonly users?: readonly string[] | undefined;
  /** For a container, the id of its top-level ancestor. */
  readonly rootContainer?: string | undefined;
}

export interface Approver {
  /** Whether the caller may perform `action` on `object`. Without an object, only a rule for any object matches. */
  approves(caller: Caller, action: Action, object?: ActionObject): boolean;
  /** Whether `approves` is true for every possible object. May conservatively return false. */
  approvesAll(caller: Caller, action: Action): boolean;
}

/** The message matches that of Mesos, because clients compare it. */
export const FORBIDDEN = reject('forbidden', '403 Forbidden.');

/** The approver of an unsecured cluster (loopback or --insecure) without --acls. */
export const ALLOW_ALL_APPROVER: Approver = {
  approves: () => true,
  approvesAll: () => true,
};

/**
 * Returns whether the caller may view a framework. Access to one of its roles suffices, because its tasks and executors
 * are authorized individually.
 */
export function canViewFramework(
  approves: (action: Action, object: ActionObject) => boolean,
  framework: ActionObject,
): boolean {
  return (
    approves('view_frameworks', framework) ||
    (framework.roles ?? []).some((role) => approves('view_frameworks', { ...framework, roles: [role] }))
  );
}
