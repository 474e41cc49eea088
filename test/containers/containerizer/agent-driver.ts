/** Starts, controls and kills the test agent in agent-process.ts. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type {
  ContainerCheckpoint,
  ContainerTermination,
  RecoveredContainer,
} from '../../../src/runtime/containerizer.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import type { Command } from './agent-process.js';
import { AGENT_PROGRAM } from './agent-program.js';
import { until } from './fixture.js';

export type Recovered = RecoveredContainer & { readonly containerId: string };
interface AgentEvent {
  readonly event: 'ready' | 'starting' | 'launched' | 'failed' | 'recovered' | 'status' | 'terminated';
  readonly checkpoint?: ContainerCheckpoint;
  /** Set in `launched` events. */
  readonly containerId?: string;
  readonly recovered?: readonly Recovered[];
  readonly termination?: ContainerTermination;
  readonly message?: string;
  readonly status?: mesos.ContainerStatus | undefined;
  readonly launcherPid?: number;
}

export class AgentProcess {
  readonly events: AgentEvent[] = [];
  readonly #child: ChildProcess;
  /** Resolves when the process exits. */
  readonly ended: Promise<void>;

  /** `launcher` is a command prefix that the process is started under. */
  constructor(settings: object, launcher: readonly string[] = []) {
    const [program, ...args] = [...launcher, process.execPath, AGENT_PROGRAM, JSON.stringify(settings)];
    this.#child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.ended = new Promise((resolve) => this.#child.once('exit', () => resolve()));
    const stdout = this.#child.stdout;
    if (stdout !== null) createInterface({ input: stdout }).on('line', (line) => this.events.push(JSON.parse(line)));
  }

  send(command: Command): void {
    this.#child.stdin?.write(`${JSON.stringify(command)}\n`);
  }

  wait(event: AgentEvent['event'], count = 1): Promise<AgentEvent> {
    return until(`${count} x ${event}`, () => this.events.filter((each) => each.event === event)[count - 1]);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }

  async stop(): Promise<void> {
    this.#child.stdin?.end();
    await this.ended;
  }
}
