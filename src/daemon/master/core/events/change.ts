/**
 * The state changes that the core publishes. Each is passed to `publishChange` once, right after it is made. Streams and
 * counters derive their output from them, so a new listener needs no change in the code that mutates state.
 */
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { OfferRecord } from '../model/offer.js';
import type { TaskRecord } from '../model/task.js';
import type { FrameworkAuthorizationScope } from '../model/view.js';

interface Changes {
  'task-added': { task: TaskRecord };
  /** `isChanged` is false for a duplicate update. `becameTerminal` is true if this update made the task terminal. */
  'task-updated': { task: TaskRecord; status: mesos.TaskStatus; isChanged: boolean; becameTerminal: boolean };
  /** The task's resources changed. */
  'task-resized': { task: TaskRecord };
  /** The task moved to the unreachable or completed tasks. */
  'task-moved': { task: TaskRecord };
  /** The task was evicted from the history. */
  'task-evicted': { framework: FrameworkRecord; task: TaskRecord };
  /** A scheduler's launch was validated. `refusal` is the status sent if it was rejected. */
  'launch-validated': { framework: FrameworkRecord; refusal?: mesos.TaskStatus };
  /** The number or the resource usage of the framework's tasks and executors on the agent changed. */
  'usage-changed': { frameworkId: string; agentId: string };
  'offer-made': { offer: OfferRecord };
  'offer-ended': { offer: OfferRecord; result: OfferOutcome };
  'agent-added': { agent: AgentRecord };
  /** The agent registered, or its details or connection state changed. */
  'agent-changed': { agentId: string; reason: Known<api.Event_AgentsUpdated_Reason>; message?: string | undefined };
  /** The identities or network mounts of the agent's volumes in these roles changed. */
  'agent-volumes-changed': { agentId: string; roles: readonly string[] };
  'agent-removed': { agentId: string; reason: Known<api.Event_AgentRemoved_Reason>; hostname: string | undefined };
  'framework-added': { framework: FrameworkRecord; reason: FrameworkUpdateReason };
  /** The framework's FrameworkInfo was replaced. */
  'framework-updated': {
    framework: FrameworkRecord;
    before: FrameworkAuthorizationScope;
    reason: FrameworkUpdateReason;
  };
  /** An agent reported a task in a role that the framework has not subscribed to under this master. */
  'framework-widened': { framework: FrameworkRecord; before: FrameworkAuthorizationScope };
  /** Any other change to a framework, such as a disconnection or suppression. */
  'framework-changed': { framework: FrameworkRecord; reason: FrameworkUpdateReason };
  'framework-removed': { framework: FrameworkRecord; reason: Known<api.Event_FrameworkRemoved_Reason> };
  /** Roles, shares or counts changed for a reason not covered above. */
  'sums-changed': object;
}

type Known<Name extends string> = Exclude<Name, 'UNKNOWN'>;
export type FrameworkUpdateReason = Known<api.Event_FrameworksUpdated_Reason>;

export interface OfferOutcome {
  readonly outcome: Known<api.Event_OfferEnded_Outcome>;
  readonly refuseSeconds?: number | undefined;
}

export type StateChangeOfType<Type extends keyof Changes> = { readonly type: Type } & Readonly<Changes[Type]>;
export type StateChange = { [Type in keyof Changes]: StateChangeOfType<Type> }[keyof Changes];
