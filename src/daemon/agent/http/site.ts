/** What the agent's HTTP handlers need of the rest of the agent. One object, made in agent-shell.ts. */
import type { Clock } from '../../../base/clock.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Containerizer } from '../../../runtime/containerizer.js';
import type { Fetcher } from '../../../runtime/fetcher/fetcher.js';
import type { FileJudge, SandboxFiles } from '../../../runtime/sandbox/files.js';
import type { Action } from '../../../security/rules/actions.js';
import type * as executor from '../../../wire/gen/executor.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { ReceivedCall } from '../../http/handle-call.js';
import type { Verbosity } from '../../http/verbosity.js';
import type { Exposition } from '../../metrics/exposition.js';
import type { Metric } from '../../metrics/snapshot.js';
import type { ClientContainers } from '../containers/client-containers.js';
import type { Ends } from '../containers/ends.js';
import type { AgentView, ExecutorView } from '../core/model/view.js';
import type { ContainerImages } from '../images/container-images.js';
import type { AgentNetworks } from '../networks/agent-networks.js';
import type { Sessions } from '../sessions/sessions.js';
import type { UsagePoint } from '../usage/usage-curve.js';
import type { Waits } from './containers/waits.js';

export interface AgentSite {
  readonly config: AgentConfig;
  readonly clock: Clock;
  readonly productVersion: string;
  readonly startedAtUnixMs: number;
  /** HOST:PORT under which others reach this server. */
  readonly endpoint: string;
  /** undefined: the agent has not recovered yet. Only to be read synchronously. */
  findView(): AgentView | undefined;
  /** Takes calls of executors and answers them; undefined: the agent has not recovered yet. */
  findExecutors(): { receive(received: ReceivedCall<executor.Call>): void } | undefined;
  readonly files: SandboxFiles;
  /** What of them whoever sends an exchange may see. */
  judgeFiles(exchange: Exchange, actions?: readonly Action[]): FileJudge | undefined;
  readonly verbosity: Verbosity;
  /** Numbers and status of one container; undefined when it does not run. */
  usage: Containerizer['usage'];
  status: Containerizer['status'];
  diagnose?: Containerizer['diagnose'];
  signal: Containerizer['signal'];
  /** What a container used over its life; none: it is not known. */
  findUsage(containerId: string): readonly UsagePoint[];
  /** Of the files of one container; undefined when none are being fetched. */
  fetchProgress: Fetcher['progressOf'];
  readonly images: ContainerImages;
  /** undefined: tasks have that of the machine. */
  readonly networks?: AgentNetworks | undefined;
  readonly sessions: Sessions;
  /** Those that clients launched by themselves. */
  readonly containers: ClientContainers;
  /** Of containers of tasks and executors. */
  readonly ends: Ends;
  readonly waits: Waits;
  /** Host path of the sandbox of an executor, or of the one that a task has. */
  sandboxPath(run: Pick<ExecutorView, 'frameworkId' | 'executorId' | 'container'>): string;
  /** Everything of `/metrics/snapshot`. */
  metrics(): Iterable<Metric>;
  /** What of `/metrics` is not about the process. */
  expose(into: Exposition): Promise<void>;
}

export type AgentHandler = (site: AgentSite, exchange: Exchange) => void | Promise<void>;
