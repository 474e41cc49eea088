/** Says whether somebody may do something. Pure and quick: cores ask it within a step, and for each thing of a filtered answer. */
import { reject } from '../../base/rejection.js';
import type { Caller } from '../caller.js';
import type { Action } from './actions.js';

/** What something is done to, as far as it is known. Whoever asks says all that applies: an account may be bound by any of it. */
export interface ActionObject {
  /** The role, user, principal or path that rules compare (actions.ts says which); '' where a framework has no principal. */
  readonly value?: string | undefined;
  /** Principal of the framework that it belongs to. */
  readonly owner?: string | undefined;
  /** The object's own roles: one for a task, an executor or an app, and all of them for a framework. A bound account needs every one. */
  readonly roles?: readonly string[] | undefined;
  /** Of a container: the id of the outermost one around it. */
  readonly rootContainer?: string | undefined;
}

export interface Approver {
  /** Without an object: any; only a rule for all of them allows that. */
  approves(caller: Caller, action: Action, object?: ActionObject): boolean;
  /** Whether `approves` says yes for every object there can be. May say no where that is not plain. */
  approvesAll(caller: Caller, action: Action): boolean;
}

/** In the words of Mesos, which clients compare. */
export const FORBIDDEN = reject('forbidden', '403 Forbidden.');

/** Of clusters without rules: loopback, --insecure, no --acls. */
export const ALLOWS_EVERYTHING: Approver = {
  approves: () => true,
  approvesAll: () => true,
};

/** Returns whether the caller may see a framework. One of its roles is enough, because its tasks and executors are then judged one by one. */
export function seesFramework(
  approves: (action: Action, object: ActionObject) => boolean,
  framework: ActionObject,
): boolean {
  return (
    approves('view_frameworks', framework) ||
    (framework.roles ?? []).some((role) => approves('view_frameworks', { ...framework, roles: [role] }))
  );
}
