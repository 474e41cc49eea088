/** Performs the core's `call-controller` effects. The CSI client is loaded on first use. */
import { getErrorMessage } from '../../base/error.js';
import { Semaphore } from '../../base/system/semaphore.js';
import type { Lease } from '../../client/store.js';
import type { ControllerHost } from '../../csi/call-controller.js';
import type { ControllerCall, ControllerResult } from '../../wire/csi-controller.js';
import type { ServicesEffect, ServicesEvent } from '../core/protocol/protocol.js';

export interface ControllerCallsOptions extends ControllerHost {
  readonly lease: Pick<Lease, 'confirm'>;
  /** Aborts when the term ends. */
  readonly signal: AbortSignal;
  post(event: ServicesEvent): void;
}

const MAX_CALLS_PER_PLUGIN = 16;
/** A call that takes longer no longer counts against the limit, so that hanging volumes do not block the others. */
const SLOW_CALL_MS = 5_000;

export class ControllerCalls {
  readonly #permits = new Map<string, Semaphore>();

  constructor(private readonly options: ControllerCallsOptions) {}

  /** Posts exactly one result, unless the term ends first. Never rejects. */
  async perform({ call, id }: Extract<ServicesEffect, { readonly kind: 'call-controller' }>): Promise<void> {
    const result = await this.#call(call).catch(
      (error: unknown): ControllerResult => ({
        type: 'unsent',
        message: `cannot call the CSI plugin ${call.plugin}: ${getErrorMessage(error)}`,
      }),
    );
    if (!this.options.signal.aborted) this.options.post({ kind: 'controller-result', id, result });
  }

  async #call(call: ControllerCall): Promise<ControllerResult> {
    const { lease, signal } = this.options;
    const permits = this.#permits.get(call.plugin) ?? new Semaphore(MAX_CALLS_PER_PLUGIN);
    this.#permits.set(call.plugin, permits);
    const release = await permits.take(signal);
    const timer = setTimeout(release, SLOW_CALL_MS);
    try {
      // A plugin cannot check the lease, as the masters do for every other change.
      const mayChange = async () => (await lease.confirm({ renew: true })) && !signal.aborted;
      const { callController } = await import('../../csi/call-controller.js');
      return await callController(call, { ...this.options, mayChange });
    } finally {
      clearTimeout(timer);
      release();
    }
  }
}
