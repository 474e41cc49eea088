/**
 * Passes driver calls to the core with the same validation, metrics and auditing as v1 calls. The queue is limited,
 * because drivers do not wait for responses.
 */
import type { Rejection } from '../../../base/rejection.js';
import { type Auditor, auditLineOfCall } from '../../../http/audit/auditor.js';
import type { Caller } from '../../../security/caller.js';
import type * as scheduler from '../../../wire/gen/scheduler.js';
import { validateSchedulerCall } from '../../../wire/validation/scheduler-call.js';
import type { DriverRejectionLog } from '../../libprocess/rejection-log.js';
import { SCHEDULER_CALL_PERMISSIONS } from '../auth/call-permissions.js';
import type { MasterEvent, RequestId } from '../core/protocol.js';

/** Maximum number of queued calls across all drivers. The core processes this many in a few seconds. */
const MAX_WAITING = 100_000;
const MAX_WAITING_BYTES = 128 * 1024 * 1024;

export interface DriverCallQueueOptions {
  readonly warnings: DriverRejectionLog;
  readonly auditor: Auditor | undefined;
  post(event: MasterEvent): void;
  nextRequestId(): RequestId;
  onInvalidCall(): void;
}

export interface DriverCall {
  readonly pid: string;
  readonly remoteIp: string;
  readonly caller: Caller;
  readonly call: scheduler.Call;
  /** The size of the original message. */
  readonly bytes: number;
}

type Subscribe = Extract<MasterEvent, { kind: 'scheduler-subscribe' }>;

export class DriverCallQueue {
  readonly #options: DriverCallQueueOptions;
  readonly #waiting = new Map<RequestId, DriverCall>();
  readonly #onRefused = new Map<RequestId, (rejection: Rejection) => void>();
  #bytes = 0;

  constructor(options: DriverCallQueueOptions) {
    this.#options = options;
  }

  /** Validates the call's structure. Records and returns the error if it is invalid. */
  check({ call }: DriverCall): Rejection | undefined {
    const invalid = validateSchedulerCall(call);
    if (invalid === undefined) return undefined;
    this.#options.onInvalidCall();
    this.#options.post({ kind: 'scheduler-call-refused', call, rejection: invalid });
    return invalid;
  }

  call(driverCall: DriverCall, streamId: string): void {
    const { caller, call, pid } = driverCall;
    const invalid = this.check(driverCall);
    if (invalid !== undefined) this.#logRejection(driverCall, invalid);
    else if (this.#waiting.size >= MAX_WAITING || this.#bytes + driverCall.bytes > MAX_WAITING_BYTES)
      this.#options.warnings.log({ driver: pid }, 'driver call queue is full; dropping calls');
    else this.#options.post({ kind: 'scheduler-call', requestId: this.#add(driverCall), streamId, caller, call });
  }

  /** Submits a validated SUBSCRIBE. `onRefused` is called if the core rejects it before opening a stream. */
  subscribe(
    driverCall: DriverCall,
    stream: Pick<Subscribe, 'connectionId' | 'driver' | 'streamId'>,
    onRefused: (rejection: Rejection) => void,
  ): void {
    const requestId = this.#add(driverCall);
    this.#onRefused.set(requestId, onRefused);
    this.#options.post({
      kind: 'scheduler-subscribe',
      requestId,
      caller: driverCall.caller,
      call: driverCall.call,
      ...stream,
    });
  }

  /** Completes a pending call with the core's response. Returns false if the request is not a driver's. */
  complete(requestId: RequestId, status: number, rejection?: Rejection): boolean {
    const driverCall = this.#waiting.get(requestId);
    if (driverCall === undefined) return false;
    const onRefused = this.#onRefused.get(requestId);
    this.#waiting.delete(requestId);
    this.#onRefused.delete(requestId);
    this.#bytes -= driverCall.bytes;
    this.audit(driverCall, status);
    if (rejection === undefined) return true;
    this.#logRejection(driverCall, rejection);
    onRefused?.(rejection);
    return true;
  }

  /** Writes the call to the audit log. `status` is the HTTP status that the v1 API would have returned. */
  audit({ caller, remoteIp, call }: DriverCall, status: number): void {
    const { type = 'UNKNOWN' } = call;
    const line = () => auditLineOfCall(type, SCHEDULER_CALL_PERMISSIONS[type], call);
    this.#options.auditor?.record({ caller, remoteIp, request: { headers: {} } }, status, line());
  }

  #add(driverCall: DriverCall): RequestId {
    const requestId = this.#options.nextRequestId();
    this.#waiting.set(requestId, driverCall);
    this.#bytes += driverCall.bytes;
    return requestId;
  }

  #logRejection({ pid, call }: DriverCall, { message }: Rejection): void {
    this.#options.warnings.log({ driver: pid, call: call.type, reason: message }, 'driver call rejected');
  }
}
