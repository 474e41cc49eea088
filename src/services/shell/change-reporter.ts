/** Sends the changes of apps, jobs and storage classes to the leader's history, and retries until it has stored them. */

import { isUnknownCall } from '../../base/error.js';
import { pause } from '../../base/system/pause.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { ClusterChange } from '../../wire/gen/mesoctl-history.js';
import { ownerOf } from '../auth/permissions.js';
import type { ServicesView } from '../core/model/view.js';
import type { WorkloadChange } from '../core/protocol/protocol.js';

const MAX_QUEUED = 20_000;
const BATCH_SIZE = 200;
const INTERVAL_MS = 500;
const TIMEOUT_MS = 10_000;

interface ReporterOptions {
  readonly operator: Pick<OperatorClient, 'callExtension'>;
  readonly view: Pick<ServicesView, 'framework'>;
  readonly epoch: number;
  readonly signal: AbortSignal;
}

export class ChangeReporter {
  readonly #queue: ClusterChange[] = [];
  #isSending = false;

  constructor(private readonly options: ReporterOptions) {}

  add({ at, author, isKill, isScaling, spec, text }: WorkloadChange): void {
    if (this.#queue.length >= MAX_QUEUED) return;
    const time = at / 1000;
    if ('plugin' in spec) {
      const subject = { kind: 'storage-class', id: spec.name };
      this.#queue.push({ time, kind: 'storage', subject, title: `storage class ${spec.name}: ${text}`, author });
    } else {
      const subject = { kind: 'run' in spec ? 'job' : 'app', id: spec.id };
      const { role, users } = ownerOf('run' in spec ? spec.run : spec);
      this.#queue.push({
        time,
        kind: isKill ? 'kill' : isScaling ? 'scaling' : 'deployment',
        subject,
        title: `${subject.kind} ${subject.id}: ${text}`,
        author,
        roles: [role],
        users: [...new Set(users)],
      });
    }
    if (!this.#isSending) void this.#sendAll();
  }

  async #sendAll(): Promise<void> {
    const { signal, view } = this.options;
    this.#isSending = true;
    while (this.#queue.length > 0 && !signal.aborted) {
      const framework_id = view.framework.id;
      const changes = this.#queue.slice(0, BATCH_SIZE).map((change) => ({ ...change, framework_id }));
      if (framework_id !== undefined && (await this.#send(changes))) this.#queue.splice(0, changes.length);
      await pause(INTERVAL_MS, signal);
    }
    this.#isSending = false;
  }

  /**
   * Sends a batch of changes to the leader, and resolves to false if it must be retried. The batch is dropped if the
   * leader is too old to support RECORD_CHANGES.
   */
  async #send(changes: ClusterChange[]): Promise<boolean> {
    const { epoch, operator } = this.options;
    try {
      const record_changes = { lease_token: epoch, changes };
      await operator.callExtension(
        { type: 'RECORD_CHANGES', record_changes },
        { signal: AbortSignal.timeout(TIMEOUT_MS) },
      );
      return true;
    } catch (error) {
      return isUnknownCall(error);
    }
  }
}
