/**
 * The agent's state machine for registration, tasks and status updates. A step processes events sequentially, then due
 * timers, and returns the effects of the batch. It never waits, reads a clock or performs I/O.
 */
import { assert, unreachable } from '../../../base/assert.js';
import type { Instant } from '../../../base/clock.js';
import type { Core } from '../../../base/core.js';
import { Timers } from '../../../base/timers.js';
import { Resources } from '../../../offers/resources/resources.js';
import type * as link from '../../../wire/gen/mesoctl-link.js';
import { onCheckDue } from './checks/run-checks.js';
import {
  acknowledgeUpdate,
  forwardToExecutor,
  killTask,
  reconcileTasks,
  shutdownExecutor,
  shutdownFramework,
  updateFramework,
} from './commands/master-commands.js';
import { runTasks } from './commands/run-tasks.js';
import { handleExecutorCall } from './executors/calls.js';
import {
  onContainerLaunched,
  onContainerLaunchFailed,
  onContainerStarting,
  onContainerTerminated,
  onImageInspected,
  onPortConflict,
} from './executors/containers.js';
import { onExecutorContainerResized } from './executors/deliver.js';
import {
  handleDriverCall,
  onDriverLinkBroken,
  onDriverUnreachable,
  requestDriverReconnect,
} from './executors/drivers.js';
import { reconcileTaskGroups } from './executors/groups.js';
import { onCheckEnded } from './executors/health.js';
import { onKillDeadline, onSigtermSent } from './executors/kill.js';
import { onDownloadProgress, onLaunchWaiting } from './executors/launch.js';
import { onTaskResized, resizeTask } from './executors/resize-task.js';
import { stopTask } from './executors/stop.js';
import { onExecutorHeartbeatDue, onStreamClosed, onSubscribeTimeout } from './executors/subscription.js';
import { terminateBuiltInExecutor } from './executors/termination.js';
import { cancelDrainIfUnconfirmed, drainAgent } from './lifecycle/drain.js';
import { advanceMachineShutdown, beginMachineShutdown, finishMachineShutdown } from './lifecycle/machine-shutdown.js';
import { recoverFromCheckpoint } from './lifecycle/recovery.js';
import {
  setAbandonedWorkDirs,
  setFirewallBlock,
  setLimitReadings,
  setUnansweredPorts,
  updateResourcePressure,
} from './lifecycle/resource-pressure.js';
import { preemptRevocableExecutor, updateRevocableResources } from './lifecycle/revocable.js';
import { AgentShutdown } from './lifecycle/shutdown.js';
import type { AgentView } from './model/view.js';
import { onMountProgress } from './operations/mount-records.js';
import { OfferOperationProcessor } from './operations/operations.js';
import { reportVolumes, setVolumeIdentities } from './operations/volume-reports.js';
import type { AgentCoreOptions } from './options.js';
import type { AgentEffect, AgentEvent } from './protocol.js';
import { Registration } from './registration/registration.js';
import { type AgentStepContext, type AgentTimer, sendWhenDurable, updateAgentAddress } from './step/context.js';
import { getContainerExecutor } from './step/live.js';
import { Outbox } from './step/outbox.js';
import type { TaskContext } from './tasks/context.js';
import { UpdateStreams } from './updates/update-streams.js';

/** The agent's state machine. The first event must be `recovered`. */
export interface AgentCore extends Core<AgentEvent, AgentEffect> {
  /** Read-only view of the agent's state. Valid only between steps. */
  readonly view: AgentView;
}

/** Creates the agent core. `options.agentInfo` must not have an id. */
export function createAgentCore(options: AgentCoreOptions): AgentCore {
  assert(options.agentInfo.id === undefined, 'agentInfo must not have an ID: the checkpoint or the master provides it');
  return new AgentSteps(options);
}

class AgentSteps implements AgentCore {
  readonly #context: TaskContext;
  readonly #registration: Registration;
  readonly #shutdown: AgentShutdown;
  readonly view: AgentView;

  constructor(options: AgentCoreOptions) {
    const context = createContext(options);
    this.#context = Object.assign(context, {
      streams: new UpdateStreams(context),
      operations: new OfferOperationProcessor(context),
    });
    this.#registration = new Registration(this.#context);
    this.#shutdown = new AgentShutdown(this.#context, () => this.#registration.isRegistering);
    this.view = createView(this.#context, this.#registration);
  }

  nextDeadlineMs(): number | undefined {
    return this.#context.timers.nextDeadlineMs();
  }

  step(events: readonly AgentEvent[], now: Instant): readonly AgentEffect[] {
    const context = this.#context;
    context.now = now;
    for (const event of events) {
      this.#onEvent(event);
      reconcileTaskGroups(context);
    }
    for (let timer = context.timers.pop(now.monotonicMs); timer !== undefined;) {
      this.#onTimer(timer);
      reconcileTaskGroups(context);
      timer = context.timers.pop(now.monotonicMs);
    }
    this.#shutdown.maybeFinish();
    advanceMachineShutdown(context);
    return context.out.take();
  }

  #onEvent(event: AgentEvent): void {
    const context = this.#context;
    assert(
      context.state.recovered === (event.kind !== 'recovered'),
      "the 'recovered' event must arrive first and only once",
    );
    switch (event.kind) {
      case 'recovered':
        recoverFromCheckpoint(context, event.checkpoint, event.containerStates, event.secrets);
        break;
      case 'link-up':
        if (event.address !== undefined) updateAgentAddress(context, event.address);
        this.#registration.onLinkUp(event.welcome);
        break;
      case 'link-lost':
        this.#registration.onLinkLost();
        break;
      case 'frame':
        this.#onFrame(event.frame);
        break;
      case 'download-progress':
        onDownloadProgress(context, event.containerId, event.message, event.wait);
        break;
      case 'launch-waiting':
        onLaunchWaiting(context, event.containerId, event.wait);
        break;
      case 'image-inspected':
        onImageInspected(context, event.containerId, event.image);
        break;
      case 'port-conflict':
        onPortConflict(context, event.containerId, event.conflict);
        break;
      case 'container-starting':
        onContainerStarting(context, event.checkpoint, event.networks);
        break;
      case 'container-launched':
        onContainerLaunched(context, event.containerId, event);
        break;
      case 'container-launch-failed':
        onContainerLaunchFailed(context, event);
        break;
      case 'container-terminated':
        onContainerTerminated(context, event.termination);
        break;
      case 'container-signalled':
        onSigtermSent(context, event.containerId);
        break;
      case 'container-resized':
        onExecutorContainerResized(context, event);
        break;
      case 'task-resized':
        onTaskResized(context, event.uuid, event.failure);
        break;
      case 'image-resolved':
        if (context.state.registered)
          sendWhenDurable(context, { image_resolved: { id: event.id, image: event.image } });
        break;
      case 'private-ports-applied':
        if (context.state.registered) sendWhenDurable(context, { private_ports_applied: event.id });
        break;
      case 'executor-call':
        handleExecutorCall(context, event.id, event.call);
        break;
      case 'executor-stream-closed':
        onStreamClosed(context, event.id);
        break;
      case 'driver-call':
        handleDriverCall(context, event);
        break;
      case 'driver-lost':
        onDriverLinkBroken(context, event.containerId);
        break;
      case 'check-ended':
        onCheckEnded(context, event);
        break;
      case 'volumes-changed':
        context.operations.onVolumesChanged(event.uuid, event.failure);
        break;
      case 'volume-identities':
        setVolumeIdentities(context, event.identities);
        break;
      case 'mount-progress':
        onMountProgress(context, event.volume, event.progress);
        break;
      case 'csi-nodes':
        context.state.csiNodes = event.nodes;
        reportVolumes(context);
        break;
      case 'limit-readings':
        setLimitReadings(context, event.readings);
        break;
      case 'unanswered-ports':
        setUnansweredPorts(context, event.ports);
        break;
      case 'firewall-block':
        setFirewallBlock(context, event.block);
        break;
      case 'abandoned-work-dirs':
        setAbandonedWorkDirs(context, event.workDirs);
        break;
      case 'resource-pressure':
        updateResourcePressure(context, event);
        break;
      case 'revocable-resources':
        updateRevocableResources(context, Resources.of(event.resources));
        break;
      case 'preempt':
        preemptRevocableExecutor(context, event);
        break;
      case 'unregister':
        this.#shutdown.begin('unregister', 'the agent received a request to unregister');
        break;
      case 'stop-tasks':
        beginMachineShutdown(context);
        break;
      case 'tick':
        break;
      default:
        unreachable(event);
    }
  }

  #onFrame(frame: link.MasterFrame): void {
    if (!this.#registration.isLinkUp) return;
    this.#registration.onFrame();
    // Ignores the usage interval frame. The shell handles it, because the shell samples containers and sends usage
    // reports.
    if (frame.usage_interval_ms !== undefined) return;
    if (frame.registered !== undefined) this.#registration.onRegistered(frame.registered);
    else if (frame.ping !== undefined) this.#registration.onPing(frame.ping);
    else if (frame.turned_away !== undefined) this.#registration.onTurnedAway(frame.turned_away);
    else if (frame.shutdown !== undefined) this.#shutdown.begin('shutdown', frame.shutdown.message);
    else if (this.#context.state.registered) this.#onMasterCommand(frame);
    else this.#context.out.log('warn', 'ignoring master frame received before registration', {});
  }

  #onMasterCommand(frame: link.MasterFrame): void {
    const context = this.#context;
    if (frame.drain_agent !== undefined) drainAgent(context, frame.drain_agent);
    else if (frame.run_tasks !== undefined) {
      cancelDrainIfUnconfirmed(context);
      runTasks(context, frame.run_tasks);
    } else if (frame.kill_task !== undefined) killTask(context, frame.kill_task);
    else if (frame.resize_task !== undefined) resizeTask(context, frame.resize_task);
    else if (frame.update_scope !== undefined)
      context.out.emit({ type: 'now', kind: 'update-scope', ...frame.update_scope });
    else if (frame.update_private_ports !== undefined) {
      context.state.privatePortRules = frame.update_private_ports.rules;
      context.out.emit({ type: 'now', kind: 'update-private-ports', ...frame.update_private_ports });
    } else if (frame.resolve_image !== undefined)
      context.out.emit({ type: 'now', kind: 'resolve-image', ...frame.resolve_image });
    else if (frame.acknowledge_update !== undefined) acknowledgeUpdate(context, frame.acknowledge_update);
    else if (frame.reconcile_tasks !== undefined) reconcileTasks(context, frame.reconcile_tasks);
    else if (frame.shutdown_framework !== undefined)
      shutdownFramework(context, frame.shutdown_framework.framework_id.value);
    else if (frame.shutdown_executor !== undefined) shutdownExecutor(context, frame.shutdown_executor);
    else if (frame.framework_message !== undefined) forwardToExecutor(context, frame.framework_message);
    else if (frame.update_framework !== undefined) updateFramework(context, frame.update_framework.framework_info);
    else if (frame.apply_operation !== undefined) context.operations.apply(frame.apply_operation);
    else if (frame.acknowledge_operation !== undefined)
      context.operations.updates.acknowledge(frame.acknowledge_operation);
    else if (frame.reconcile_operations !== undefined) context.operations.reconcile(frame.reconcile_operations);
    else context.out.log('warn', 'ignoring master frame of unknown type', {});
  }

  #onTimer(timer: AgentTimer): void {
    switch (timer.kind) {
      case 'register':
        this.#registration.onRegisterTimer();
        break;
      case 'ping-timeout':
        this.#registration.onPingTimeout();
        break;
      case 'retry-update':
        this.#context.streams.onRetry(timer);
        break;
      case 'retry-operation':
        this.#context.operations.updates.onRetry(timer);
        break;
      case 'kill-deadline':
        onKillDeadline(this.#context, timer.container);
        break;
      case 'completion':
        stopTask(this.#context, timer.task, { cause: 'MAX_COMPLETION_TIME', graceMs: 0 });
        break;
      case 'subscribe-timeout':
        onSubscribeTimeout(this.#context, timer.executor);
        break;
      case 'executor-idle':
        terminateBuiltInExecutor(this.#context, timer.executor);
        break;
      case 'executor-heartbeat':
        onExecutorHeartbeatDue(this.#context, timer.executor);
        break;
      case 'driver-reconnect':
        requestDriverReconnect(this.#context, timer.executor, timer.waitMs);
        break;
      case 'driver-unreachable':
        onDriverUnreachable(this.#context, timer.executor);
        break;
      case 'check':
        onCheckDue(this.#context, timer.task, timer.check);
        break;
      case 'machine-shutdown-timeout':
        finishMachineShutdown(this.#context);
        break;
      case 'unregister-timeout':
        this.#shutdown.onUnregisterTimeout();
        break;
      default:
        unreachable(timer);
    }
  }
}

function createContext(options: AgentCoreOptions): AgentStepContext {
  return {
    options,
    out: new Outbox(),
    timers: new Timers<AgentTimer>(),
    now: options.startedAt,
    state: {
      recovered: false,
      registered: false,
      ip: options.ip,
      agentInfo: options.agentInfo,
      clusterId: undefined,
      highestTerm: 0,
      total: Resources.of(options.agentInfo.resources ?? []),
      revocable: Resources.empty,
      operations: new Map(),
      mounts: new Map(),
      drain: undefined,
      full: undefined,
      frameworks: new Map(),
      completedFrameworks: new Map(),
      liveContainers: new Map(),
      changedGroupTasks: [],
      unreportedExits: [],
      resizes: new Map(),
      unreportedResizes: [],
      ending: undefined,
      endedTasks: new Map(),
      launchErrors: 0,
      preemptions: 0,
      endedExecutors: 0,
      reportedUpdates: 0,
      droppedUpdates: 0,
      ignoredMessages: 0,
      forwardedMessages: 0,
    },
  };
}

function createView({ state, streams }: TaskContext, registration: Registration): AgentView {
  return {
    findLiveContainer(containerId) {
      const container = state.liveContainers.get(containerId);
      return container && [getContainerExecutor(state, container), container];
    },
    get recovered() {
      return state.recovered;
    },
    get registered() {
      return state.registered;
    },
    get agentInfo() {
      return state.agentInfo;
    },
    get total() {
      return state.total;
    },
    get drain() {
      return state.drain;
    },
    get full() {
      return state.full;
    },
    get forbidsRoot() {
      return state.forbidsRoot;
    },
    operations: state.operations,
    mounts: state.mounts,
    get clusterId() {
      return state.clusterId;
    },
    get highestTerm() {
      return state.highestTerm;
    },
    get masterInfo() {
      return registration.masterInfo;
    },
    get preemptions() {
      return state.preemptions;
    },
    get launchErrors() {
      return state.launchErrors;
    },
    get endedExecutors() {
      return state.endedExecutors;
    },
    get droppedUpdates() {
      return state.droppedUpdates;
    },
    findUnacknowledged: (frameworkId, taskId) => streams.findHead(frameworkId, taskId),
    get reportedUpdates() {
      return state.reportedUpdates;
    },
    get ignoredMessages() {
      return state.ignoredMessages;
    },
    get forwardedMessages() {
      return state.forwardedMessages;
    },
    get pendingUpdates() {
      return streams.pendingCount;
    },
    frameworks: state.frameworks,
    completedFrameworks: state.completedFrameworks,
    endedTasks: state.endedTasks,
  };
}
