/**
 * Passes driver calls to the core with the same validation, metrics and auditing as v1 calls. The queue is limited,
 * because drivers do not wait for responses.
 */
import type { Rejection } from '../../../base/rejection.js';
import { type Auditor, lineOfCall } from '../../../http/audit/auditor.js';
import type { Caller } from '../../../security/caller.js';
import type * as scheduler from '../../../wire/gen/scheduler.js';
import { validateSchedulerCall } from '../../../wire/validation/scheduler-call.js';
import type { Complaints } from '../../libprocess/complaints.js';
import type { MasterEvent, RequestId } from '../core/protocol.js';
import { SCHEDULER_CALL_NEEDS } from '../http/call-needs.js';

/** Maximum number of queued calls across all drivers. The core processes this many in a few seconds. */
const MAX_WAITING = 100_000;
const MAX_WAITING_BYTES = 128 * 1024 * 1024;

export interface CoreCallsOptions {
  readonly complaints: Complaints;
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

export class CoreCalls {
  readonly #options: CoreCallsOptions;
  readonly #waiting = new Map<RequestId, DriverCall>();
  readonly #onRefused = new Map<RequestId, (rejection: Rejection) => void>();
  #bytes = 0;

  constructor(options: CoreCallsOptions) {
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

  call(made: DriverCall, streamId: string): void {
    const { caller, call, pid } = made;
    const invalid = this.check(made);
    if (invalid !== undefined) this.#complain(made, invalid);
    else if (this.#waiting.size >= MAX_WAITING || this.#bytes + made.bytes > MAX_WAITING_BYTES)
      this.#options.complaints.tell({ driver: pid }, 'drivers call faster than the master works: calls are dropped');
    else this.#options.post({ kind: 'scheduler-call', requestId: this.#add(made), streamId, caller, call });
  }

  /** Submits a validated SUBSCRIBE. `onRefused` is called if the core rejects it before opening a stream. */
  subscribe(
    made: DriverCall,
    stream: Pick<Subscribe, 'connectionId' | 'driver' | 'streamId'>,
    onRefused: (rejection: Rejection) => void,
  ): void {
    const requestId = this.#add(made);
    this.#onRefused.set(requestId, onRefused);
    this.#options.post({ kind: 'scheduler-subscribe', requestId, caller: made.caller, call: made.call, ...stream });
  }

  /** Completes a pending call with the core's response. Returns false if the request is not a driver's. */
  settle(requestId: RequestId, status: number, rejection?: Rejection): boolean {
    const made = this.#waiting.get(requestId);
    if (made === undefined) return false;
    const onRefused = this.#onRefused.get(requestId);
    this.#waiting.delete(requestId);
    this.#onRefused.delete(requestId);
    this.#bytes -= made.bytes;
    this.audit(made, status);
    if (rejection === undefined) return true;
    this.#complain(made, rejection);
    onRefused?.(rejection);
    return true;
  }

  /** Writes the call to the audit log. `status` is the HTTP status that the v1 API would have returned. */
  audit({ caller, remoteIp, call }: DriverCall, status: number): void {
    const { type = 'UNKNOWN' } = call;
    const line = () => lineOfCall(type, SCHEDULER_CALL_NEEDS[type], call);
    this.#options.auditor?.note({ caller, remoteIp, request: { headers: {} } }, status, line());
  }

  #add(made: DriverCall): RequestId {
    const requestId = this.#options.nextRequestId();
    this.#waiting.set(requestId, made);
    this.#bytes += made.bytes;
    return requestId;
  }

  #complain({ pid, call }: DriverCall, { message }: Rejection): void {
    this.#options.complaints.tell({ driver: pid, call: call.type, reason: message }, 'a call of a driver was refused');
  }
}
