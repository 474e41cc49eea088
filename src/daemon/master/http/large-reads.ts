/**
 * Renders GET_STATE and its component calls from cached chunks, because the responses grow with the cluster.
 * core/read/v1.ts defines their content.
 */
import * as master from '../../../wire/gen/master.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { MessageFormat } from '../../../wire/media-type.js';
import type { AgentView, FrameworkView, HoldingView, MasterView, OfferView, TaskView } from '../core/model/view.js';
import { describeAgent, describeExecutor, describeFrameworkAlone, describeOffer } from '../core/read/v1.js';
import type { Skeleton } from '../documents/draft.js';
import {
  EntriesPart,
  EntryForm,
  entryTypeOf,
  fieldsOf,
  type ListField,
  MessageForm,
  MessagePart,
  MessagesPart,
} from '../documents/message-parts.js';

/** The response field for each call. */
const FIELDS = {
  GET_STATE: 'get_state',
  GET_AGENTS: 'get_agents',
  GET_FRAMEWORKS: 'get_frameworks',
  GET_EXECUTORS: 'get_executors',
  GET_TASKS: 'get_tasks',
} as const;
export type LargeRead = keyof typeof FIELDS;

export function isLargeRead(type: master.Call_Type): type is LargeRead {
  return type in FIELDS;
}

/** Builds the response template for a call. */
export function largeAnswer(view: MasterView, type: LargeRead, format: MessageFormat): Skeleton {
  const field = { format, type: master.Response, name: FIELDS[type] };
  return fieldsOf(format, master.Response, {
    type,
    [field.name]: new MessagePart(field, WRITERS[format][type](view)),
  });
}

/** Builds the template of the SUBSCRIBED event, which includes the cluster state. */
export function snapshotEvent(view: MasterView, { type, subscribed }: master.Event, format: MessageFormat): Skeleton {
  const state = new MessagePart(
    { format, type: master.Event_Subscribed, name: 'get_state' },
    WRITERS[format].GET_STATE(view),
  );
  return fieldsOf(format, master.Event, {
    type,
    subscribed: new MessagePart(
      { format, type: master.Event, name: 'subscribed' },
      fieldsOf(format, master.Event_Subscribed, { ...subscribed, get_state: state }),
    ),
  });
}

/**
 * Builds the templates for one format. There is one instance per format, because its serializers are the cache keys.
 */
class ReadWriter implements Readonly<Record<LargeRead, (view: MasterView) => Skeleton>> {
  readonly #format: MessageFormat;
  readonly #tasks: EntryForm<TaskView>;
  readonly #unreachableTasks: EntryForm<TaskView>;
  readonly #completedTasks: EntryForm<TaskView>;
  readonly #executors: EntryForm<HoldingView>;
  readonly #offers: EntryForm<OfferView>;
  readonly #frameworks: MessageForm<FrameworkView>;
  readonly #completedFrameworks: MessageForm<FrameworkView>;
  readonly #agents: EntryForm<AgentView>;
  readonly #recoveredAgents: MessageForm<mesos.AgentInfo>;

  constructor(format: MessageFormat) {
    this.#format = format;
    const taskList = (name: keyof master.Response_GetTasks) =>
      new EntryForm<TaskView>({ format, type: master.Response_GetTasks, name }, ({ message }) => [message]);
    this.#tasks = taskList('tasks');
    this.#unreachableTasks = taskList('unreachable_tasks');
    this.#completedTasks = taskList('completed_tasks');
    this.#executors = new EntryForm({ format, type: master.Response_GetExecutors, name: 'executors' }, (holding) =>
      Array.from(holding.executors.values(), describeExecutor),
    );
    const offers = { format, type: master.Response_GetFrameworks_Framework, name: 'offers' };
    this.#offers = new EntryForm(offers, (offer) => [describeOffer(offer)]);
    const frameworkList = (name: keyof master.Response_GetFrameworks) =>
      new MessageForm<FrameworkView>(
        { format, type: master.Response_GetFrameworks, name },
        (framework) => this.#framework(framework),
        (framework) => framework.sums(),
      );
    this.#frameworks = frameworkList('frameworks');
    this.#completedFrameworks = frameworkList('completed_frameworks');
    const agentList = (name: keyof master.Response_GetAgents): ListField => ({
      format,
      type: master.Response_GetAgents,
      name,
    });
    this.#agents = new EntryForm(agentList('agents'), (agent) => [describeAgent(agent)]);
    const recovered = agentList('recovered_agents');
    this.#recoveredAgents = new MessageForm(recovered, (info) => fieldsOf(format, entryTypeOf(recovered), info));
  }

  GET_STATE(view: MasterView): Skeleton {
    const part = (type: Exclude<LargeRead, 'GET_STATE'>) =>
      new MessagePart({ format: this.#format, type: master.Response_GetState, name: FIELDS[type] }, this[type](view));
    return fieldsOf(this.#format, master.Response_GetState, {
      get_tasks: part('GET_TASKS'),
      get_executors: part('GET_EXECUTORS'),
      get_frameworks: part('GET_FRAMEWORKS'),
      get_agents: part('GET_AGENTS'),
    });
  }

  GET_TASKS({ frameworks, completedFrameworks }: MasterView): Skeleton {
    const all = [...frameworks.values(), ...completedFrameworks.values()];
    return fieldsOf(this.#format, master.Response_GetTasks, {
      tasks: new EntriesPart(
        all.map(({ tasks }) => tasks.pages),
        this.#tasks,
      ),
      completed_tasks: new EntriesPart(
        all.map(({ completedTasks }) => completedTasks.pages),
        this.#completedTasks,
      ),
      unreachable_tasks: new EntriesPart(
        all.map(({ unreachableTasks }) => unreachableTasks.pages),
        this.#unreachableTasks,
      ),
    });
  }

  GET_EXECUTORS({ frameworks }: MasterView): Skeleton {
    const books = Array.from(frameworks.values(), ({ holdings }) => holdings.pages);
    return fieldsOf(this.#format, master.Response_GetExecutors, { executors: new EntriesPart(books, this.#executors) });
  }

  GET_FRAMEWORKS({ frameworks, completedFrameworks }: MasterView): Skeleton {
    return fieldsOf(this.#format, master.Response_GetFrameworks, {
      frameworks: new MessagesPart([...frameworks.values()], this.#frameworks),
      completed_frameworks: new MessagesPart([...completedFrameworks.values()], this.#completedFrameworks),
    });
  }

  GET_AGENTS({ agents, recoveredAgents }: MasterView): Skeleton {
    return fieldsOf(this.#format, master.Response_GetAgents, {
      agents: new EntriesPart([agents.pages], this.#agents),
      recovered_agents: new MessagesPart([...recoveredAgents.values()], this.#recoveredAgents),
    });
  }

  #framework(framework: FrameworkView): Skeleton {
    return fieldsOf(this.#format, master.Response_GetFrameworks_Framework, {
      ...describeFrameworkAlone(framework),
      offers: new EntriesPart([framework.offers.pages], this.#offers),
    });
  }
}

const WRITERS = { json: new ReadWriter('json'), protobuf: new ReadWriter('protobuf') };
