/**
 * Connects the core to v0 executor drivers. Incoming messages become calls, and events are sent in order on one link
 * per driver. The core validates senders and handles lost links.
 */

import { assertPresent } from '../../../base/assert.js';
import { isRejection } from '../../../base/rejection.js';
import { systemClock } from '../../../base/system/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import * as internal from '../../../wire/gen/internal.js';
import type { LibprocessLink } from '../../libprocess/link.js';
import { encodeDriverMessage, type OutgoingDriverMessage } from '../../libprocess/outgoing.js';
import { DriverRejectionLog } from '../../libprocess/rejection-log.js';
import type { IncomingDriverMessage } from '../../libprocess/transport.js';
import type { AgentEvent, DriverAddress, DriverSender, OutgoingDriverEvent } from '../core/protocol.js';
import { decodeExecutorDriverCall } from './calls.js';
import type { ExecutorDriverServer } from './open-drivers.js';

const SHUTDOWN_EXECUTOR_MESSAGE = encodeDriverMessage(internal.ShutdownExecutorMessage, {});

export interface DriverSessionsOptions extends Pick<ExecutorDriverServer, 'names' | 'transport'> {
  readonly logger: Logger;
  /** Returns the agent's HOST:PORT. */
  endpoint(): string;
  post(event: AgentEvent): void;
}

export class DriverSessions {
  readonly #options: DriverSessionsOptions;
  /** Driver links by container id. */
  readonly #links = new Map<string, LibprocessLink>();
  readonly #warnings: DriverRejectionLog;

  constructor(options: DriverSessionsOptions) {
    this.#options = options;
    this.#warnings = new DriverRejectionLog(options.logger, systemClock);
    options.transport.open(
      (name) => options.names.read(name) !== undefined,
      (message) => this.#receive(message),
    );
  }

  send(outgoing: OutgoingDriverEvent): void {
    const { body, name } = encodeExecutorDriverEvent(outgoing);
    (this.#links.get(outgoing.to.containerId) ?? this.#link(outgoing.to)).send(name, body);
  }

  /** Closes the driver's link after sending its queued messages. */
  forget(containerId: string): void {
    this.#links.get(containerId)?.close();
    this.#links.delete(containerId);
  }

  dismiss({ containerId, isEncrypted, pid }: DriverSender): void {
    const from = this.#ownPid(containerId);
    const link = this.#options.transport.link({ from, to: pid, isEncrypted, onExited: () => undefined });
    link.send(SHUTDOWN_EXECUTOR_MESSAGE.name, SHUTDOWN_EXECUTOR_MESSAGE.body);
    link.close();
  }

  #receive({ body, from: pid, isEncrypted, name, to }: IncomingDriverMessage): void {
    const { names, post } = this.#options;
    const decoded = decodeExecutorDriverCall(name, body);
    if (isRejection(decoded)) {
      const fields = { from: pid, message: name, reason: decoded.message };
      this.#warnings.log(fields, 'ignoring invalid message from executor driver');
    } else
      post({ kind: 'driver-call', from: { pid, isEncrypted, containerId: names.read(to)?.containerId }, ...decoded });
  }

  #link({ containerId, executorId, frameworkId, isEncrypted, pid }: DriverAddress): LibprocessLink {
    const { logger, transport, post } = this.#options;
    const onGap = () => post({ kind: 'driver-lost', containerId });
    const onExited = (reason: string) => {
      logger.info({ frameworkId, executorId, pid, reason }, 'executor driver is unreachable');
      this.#links.delete(containerId);
      onGap();
    };
    const link = transport.link({ from: this.#ownPid(containerId), to: pid, isEncrypted, onGap, onExited });
    this.#links.set(containerId, link);
    return link;
  }

  /** Returns the agent's UPID for this container. After Reconnect, the driver sends to this UPID. */
  #ownPid(containerId: string | undefined): string {
    return `${this.#options.names.nameFor(containerId)}@${this.#options.endpoint()}`;
  }
}

/** Encodes an executor event as a v0 driver message. Drivers never receive HEARTBEAT, ERROR or LAUNCH_GROUP. */
function encodeExecutorDriverEvent({ agent, event, framework, to }: OutgoingDriverEvent): OutgoingDriverMessage {
  const slave_id = assertPresent(agent.id, 'an agent with executors must have an ID');
  const framework_id = { value: to.frameworkId };
  if (event.type === 'RECONNECT') return encodeDriverMessage(internal.ReconnectExecutorMessage, { slave_id });
  if (event.type === 'REREGISTERED')
    return encodeDriverMessage(internal.ExecutorReregisteredMessage, { slave_id, slave_info: agent });
  if (event.type === 'SHUTDOWN') return SHUTDOWN_EXECUTOR_MESSAGE;
  const { acknowledged, kill, launch, message, subscribed } = event;
  if (subscribed !== undefined) {
    const infos = { executor_info: subscribed.executor_info, framework_info: framework, slave_info: agent };
    return encodeDriverMessage(internal.ExecutorRegisteredMessage, { ...infos, framework_id, slave_id });
  }
  // No driver uses the UPID of the scheduler.
  if (launch !== undefined)
    return encodeDriverMessage(internal.RunTaskMessage, { ...launch, framework, framework_id, pid: '' });
  if (kill !== undefined) return encodeDriverMessage(internal.KillTaskMessage, { ...kill, framework_id });
  if (acknowledged !== undefined)
    return encodeDriverMessage(internal.StatusUpdateAcknowledgementMessage, {
      ...acknowledged,
      framework_id,
      slave_id,
    });
  const { data } = assertPresent(message, 'an event for an executor driver must have a v0 equivalent');
  const executor_id = { value: to.executorId };
  return encodeDriverMessage(internal.FrameworkToExecutorMessage, { slave_id, framework_id, executor_id, data });
}
