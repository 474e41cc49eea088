import { Resources } from '../../../../offers/resources/resources.js';
import type { Caller } from '../../../../security/caller.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { Context } from '../step/context.js';
import { addTaskResourceUsage } from '../tasks/tasks.js';
import type { TaskNormalizer } from '../validation/normalization.js';

/** The state shared by the operations of one ACCEPT call. */
export interface AcceptCallContext {
  readonly context: Context;
  readonly framework: FrameworkRecord;
  readonly agent: AgentRecord;
  /** The scheduler's identity for authorization. */
  readonly caller: Caller;
  /** Allocation role of the offers. */
  readonly role: string;
  /** Total offered resources, after the conversions of earlier operations. */
  offered: Resources;
  /** The part of `offered` that earlier operations have not consumed. */
  remaining: Resources;
  /**
   * The lent resources that are still unused. They are excluded from `remaining`, so that only borrower tasks can use
   * them.
   */
  lent: Resources;
  /** Resized volumes. They return to the allocator, and later operations of the call cannot use them. */
  withheld: Resources;
  readonly normalizer: TaskNormalizer;
  /** Offered resources consumed by launches and not yet reported to the allocator. */
  paid: Resources[];
  /** Task resources not yet added to the framework's `AgentAllocation`. */
  used: Resources[];
  /** Total size of the secret values that the launches so far have resolved. */
  secretBytes: number;
}

/**
 * Flushes the resource accounting of the launches so far in one batch, which costs about as much as a single task.
 * Launches never read these sums; call this before any code that does.
 */
export function flushLaunchAccounting(scope: AcceptCallContext): void {
  const { context, framework, agent, paid, used } = scope;
  scope.paid = [];
  scope.used = [];
  if (paid.length > 0) context.allocator.transitionOfferedToAllocated(agent.id, Resources.sum(paid));
  if (used.length > 0) addTaskResourceUsage(context, framework, agent, Resources.sum(used));
}
