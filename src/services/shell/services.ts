/** The interface of the active scheduler for HTTP routes. A standby has none and forwards requests. */

import type { ResolvedImage, ResolveImage } from '../../wire/gen/mesoctl-images.js';
import type { SecretInfo } from '../../wire/gen/mesoctl-secrets.js';
import type { ServicesView } from '../core/model/view.js';
import type { JobChange, JobChangeResult, JobsView } from '../core/protocol/job-protocol.js';
import type { AppChangeResult, PublishedEvent, ServicesChange } from '../core/protocol/protocol.js';
import type { ChangeAuthorAndMessage } from '../records/apps.js';
import type { TrafficReport } from '../records/traffic.js';
import type { IdempotencyReceipt } from '../store/receipts.js';
import type { KnownIngresses } from './known-ingresses.js';

/**
 * Called in the step in which the core accepts a change. If it returns a promise, the write of that step waits for it and includes the receipt.
 * The promise must not reject and must not wait for the store.
 */
export type OnAccepted = () => Promise<IdempotencyReceipt | undefined> | undefined;

/**
 * Interface to the active scheduler. Its views and results include changes that are not durable yet, so await
 * `whenDurable` before sending anything derived from them to a client.
 */
export interface ActiveScheduler {
  readonly view: ServicesView;
  readonly jobs: JobsView;
  readonly ingresses?: KnownIngresses | undefined;
  /** True while the store has journal entries, which releases before 0.3.0 cannot read. */
  readonly hasJournal?: boolean;
  /** Aborts when this process stops scheduling. */
  readonly termEnded: AbortSignal;
  /** Submits a change and returns the core's result. Rejects with a MesoError if the core never received it. */
  submitChange(change: ServicesChange, by: ChangeAuthorAndMessage, onAccepted?: OnAccepted): Promise<AppChangeResult>;
  submitJobChange(change: JobChange, onAccepted?: OnAccepted): Promise<JobChangeResult>;
  /** Whether the masters and agents allow projects. Rejects with a MesoError if the masters do not respond. */
  supportsReleases(): Promise<boolean>;
  /** Whether the versions of the masters allow groups of run conditions. Never rejects. */
  supportsConditionGroups(): Promise<boolean>;
  /** Resolves once `jobs` has the job archive. Rejects with a MesoError if that takes too long. */
  loadArchive?(): Promise<void>;
  /** Asks the leading master for the metadata of these secrets, of all roles. The core's copy may lag behind. */
  listSecrets(names: readonly string[]): Promise<readonly SecretInfo[]>;
  /** Asks agents about an image. Each `queue` has its own limit of concurrent calls. Never rejects. */
  resolveImage(call: ResolveImage, queue: string, signal: AbortSignal): Promise<ResolvedImage>;
  /** Resolves once the task's agent has stored the higher time limit. Rejects with a MesoError. */
  extendTask?(taskId: string, seconds: number): Promise<unknown>;
  /** Resolves to true once everything decided so far is stored, or to false if this process stops scheduling first. */
  whenDurable(): Promise<boolean>;
  /**
   * Allows the ingress at `address` to reach the role's routed private ports. Access expires, so call this periodically
   * while the ingress is connected.
   */
  admitIngress?(address: string, role: string): void;
  /** Passes an authorized report of an ingress to the core. */
  reportTraffic?(report: TrafficReport, principal: string | undefined): void;
  findReceipt(key: string): IdempotencyReceipt | undefined;
  /** Subscribes to events, which are delivered in order. Returns an unsubscribe function. */
  onPublished(listener: (event: PublishedEvent) => void): () => void;
}
