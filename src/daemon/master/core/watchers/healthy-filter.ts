/** Implements `Subscribe.max_healthy`: healthy agents and tasks beyond that number are counted instead of listed. */
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { ResourceTally } from '../model/tally.js';
import type { AgentView, FrameworkView, MasterView, TaskView } from '../model/view.js';
import { tallied, toApiAgentState } from '../read/extension.js';

export class HealthyFilter {
  #agents = 0;
  #tasks = 0;
  readonly #total = new ResourceTally();
  readonly #allocated = new ResourceTally();
  readonly #offered = new ResourceTally();
  readonly #others = new ResourceTally();
  readonly #held = new ResourceTally();

  constructor(
    private readonly cluster: MasterView,
    private readonly max: number,
  ) {}

  /** Returns true for an active agent beyond the limit, and adds its resources to the sums of omitted agents. */
  omitAgent(agent: AgentView | undefined): boolean {
    if (agent === undefined || toApiAgentState(agent) !== 'ACTIVE' || ++this.#agents <= this.max) return false;
    this.#total.add(agent.total);
    for (const { used } of agent.allocations.values()) this.#allocated.add(used);
    for (const { resources } of agent.offers.values()) this.#offered.add(resources);
    if (agent.others !== undefined) this.#others.add(agent.others());
    this.#held.add(agent.held);
    return true;
  }

  /** Counts a healthy running task, and returns true if it is beyond the limit and must be omitted. */
  omitTask(framework: FrameworkView, { agentId, lastStatus, state }: TaskView): boolean {
    if (state !== 'TASK_RUNNING' || lastStatus?.healthy === false || !framework.connected) return false;
    return this.cluster.agents.get(agentId)?.connected === true && ++this.#tasks > this.max;
  }

  get omitted(): api.Event_Omitted {
    return {
      agents: Math.max(0, this.#agents - this.max),
      tasks: Math.max(0, this.#tasks - this.max),
      total: tallied(this.#total),
      allocated: tallied(this.#allocated),
      offered: tallied(this.#offered),
      others: tallied(this.#others),
      held: tallied(this.#held),
    };
  }
}
