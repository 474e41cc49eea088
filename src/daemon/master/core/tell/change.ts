/**
 * What changes in the books, in the words of those who change them: each change is said once, by `tell`, right after it was made.
 * Streams and counts make of it what they need; a new listener needs no word from those who change books.
 */
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { OfferRecord } from '../model/offer.js';
import type { TaskRecord } from '../model/task.js';
import type { FrameworkScope } from '../model/view.js';

interface Changes {
  'task-added': { task: TaskRecord };
  /** `isNews`: not the same again. `hasEnded`: by this. */
  'task-updated': { task: TaskRecord; status: mesos.TaskStatus; isNews: boolean; hasEnded: boolean };
  /** It has other resources. */
  'task-resized': { task: TaskRecord };
  /** To the unreachable or the completed ones. */
  'task-moved': { task: TaskRecord };
  /** It is in no book any more. */
  'task-forgotten': { framework: FrameworkRecord; task: TaskRecord };
  /** Of a scheduler. `refusal`: how it ended without having been a task. */
  'launch-judged': { framework: FrameworkRecord; refusal?: mesos.TaskStatus };
  /** What the framework's tasks and executors use on the agent, or how many there are. */
  'use-changed': { frameworkId: string; agentId: string };
  'offer-made': { offer: OfferRecord };
  'offer-ended': { offer: OfferRecord; ending: OfferEnding };
  'agent-added': { agent: AgentRecord };
  /** It came, changed, or its connection did. */
  'agent-changed': { agentId: string; reason: Known<api.Event_AgentsUpdated_Reason>; message?: string | undefined };
  'agent-removed': { agentId: string; reason: Known<api.Event_AgentRemoved_Reason>; hostname: string | undefined };
  'framework-added': { framework: FrameworkRecord; reason: FrameworkReason };
  /** What it says of itself. */
  'framework-updated': { framework: FrameworkRecord; before: FrameworkScope; reason: FrameworkReason };
  /** An agent reported a task in a role that the framework has not subscribed to under this master. */
  'framework-widened': { framework: FrameworkRecord; before: FrameworkScope };
  /** Anything else about it. */
  'framework-changed': { framework: FrameworkRecord; reason: FrameworkReason };
  'framework-removed': { framework: FrameworkRecord; reason: Known<api.Event_FrameworkRemoved_Reason> };
  /** Roles, shares or counts, by none of the above. */
  'sums-changed': object;
}

type Known<Name extends string> = Exclude<Name, 'UNKNOWN'>;
export type FrameworkReason = Known<api.Event_FrameworksUpdated_Reason>;

export interface OfferEnding {
  readonly outcome: Known<api.Event_OfferEnded_Outcome>;
  readonly refuseSeconds?: number | undefined;
}

export type ChangeOf<Type extends keyof Changes> = { readonly type: Type } & Readonly<Changes[Type]>;
export type Change = { [Type in keyof Changes]: ChangeOf<Type> }[keyof Changes];
