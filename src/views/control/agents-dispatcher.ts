/** Drains and reactivates agents for `top`. A drain waits in this process, so quitting leaves the agent deactivated. */
import { withinTimeout } from '../../client/within-timeout.js';
import type { ClusterModel } from '../model/cluster-model.js';
import {
  AgentChanger,
  type AgentChangerSession,
  type BackgroundDrain,
  type ConfirmedAgentChange,
  previewAgentChange,
} from '../operations/agents/agent-changer.js';
import type { AgentChangeRequest } from '../operations/agents/agent-request.js';
import { failureText } from './failure-text.js';
import type { ServicesDispatcherOptions } from './services-dispatcher.js';
import type { CommandResultListener, ViewClock } from './ui-commands.js';

export interface AgentsDispatcherOptions {
  readonly client: AgentChangerSession['client'];
  readonly model: ClusterModel;
  readonly connectServices: ServicesDispatcherOptions['connect'];
  readonly ui: CommandResultListener;
  readonly clock: ViewClock;
  readonly onResult: () => void;
  readonly signal: AbortSignal;
}

const TIMEOUT_MS = 30_000;

export class AgentsDispatcher {
  readonly #changer: AgentChanger;
  readonly #session: AgentChangerSession;

  constructor(private readonly options: AgentsDispatcherOptions) {
    const { client, clock, connectServices, model, onResult, signal, ui } = options;
    this.#changer = new AgentChanger((drain) => {
      ui.onDrain(drain);
      onResult();
    });
    this.#session = {
      client,
      signal,
      timeoutMs: TIMEOUT_MS,
      nowMs: () => clock.unixMs(),
      findScheduler: () => withinTimeout(TIMEOUT_MS, 'the built-in scheduler', connectServices),
      displayName: (agentId) => model.displayNames?.ofId(agentId),
    };
  }

  get waitingDrains(): readonly BackgroundDrain[] {
    return this.#changer.waiting;
  }

  async preview(request: AgentChangeRequest): Promise<void> {
    const { onResult, ui } = this.options;
    ui.onAgentPreview(request, await previewAgentChange(request, this.#session).catch(failureText));
    onResult();
  }

  /** Resolves to a status message and warnings, once the change is made or a drain has begun to wait. */
  change(request: ConfirmedAgentChange): Promise<readonly string[]> {
    return this.#changer.start(request, this.#session).accepted;
  }
}
