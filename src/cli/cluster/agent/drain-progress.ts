/** Prints the notices and the progress of `agent drain`, and lets a signal interrupt its wait. */
import { sh } from '../../../base/text/shell-word.js';
import type { EvacuatedTask } from '../../../services/api/reports.js';
import type { Notice } from '../../../views/operations/agents/agent-session.js';
import type { EvacuationMonitor } from '../../../views/operations/agents/evacuation.js';
import { describeAwaited } from '../../../views/operations/agents/evacuation-text.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { Progress } from '../../shared/output/progress.js';
import type { ClusterSession } from '../../shared/sessions/session.js';

export class DrainProgress implements EvacuationMonitor {
  #progress: Progress | undefined;
  #interrupts: InterruptSignalListener | undefined;

  constructor(
    private readonly agent: Agent,
    private readonly session: Pick<ClusterSession, 'console' | 'nowMs'>,
  ) {}

  readonly onNotice = ({ isWarning, text }: Notice): void => {
    this.#progress?.erase();
    this.session.console.printMessage(isWarning ? `mesoctl: warning: ${text}` : text);
  };

  onWait(): AbortSignal {
    this.#interrupts = new InterruptSignalListener(1);
    this.#progress = new Progress(this.session.console, `${this.#name}: moving apps`, this.session.nowMs);
    return this.#interrupts.stage(0);
  }

  onProgress(awaited: readonly EvacuatedTask[]): void {
    if (awaited.length > 0) this.#progress?.update(`${this.#name}: waiting for ${describeAwaited(awaited)}`);
  }

  onWaitEnd(): void {
    this.#progress?.end();
    this.#interrupts?.close();
  }

  /** Explains how to continue after an interrupt, and returns the exit status. */
  reportInterrupt(): number {
    const { console } = this.session;
    const cancel = sh`mesoctl agent reactivate ${this.agent.agent_id.value}`;
    console.printMessage(`${this.#name} is deactivated, but not drained. Moves that have begun continue.`);
    console.printMessage(`Repeat the command to finish, or cancel with: ${cancel}`);
    return 128 + (this.#interrupts?.first?.signal ?? 0);
  }

  get #name(): string {
    return this.agent.hostname || this.agent.agent_id.value;
  }
}
