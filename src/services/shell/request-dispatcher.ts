/**
 * Connects HTTP routes to the core: submits requests, returns their results, and distributes events to listeners.
 *
 * Invariant: every request completes, with the core's result or with an error when the term ends.
 */

import { MesoError } from '../../base/error.js';
import { createSharedAbortController } from '../../base/system/shared-signal.js';
import { formatBytes } from '../../base/text/format.js';
import type { BoundRoles } from '../../security/rules/shares.js';
import { rolesOfTeam, teamsOf } from '../../security/rules/teams.js';
import type { SecretInfo } from '../../wire/gen/mesoctl-secrets.js';
import type { ServicesView } from '../core/model/view.js';
import { jobIdInChange, specsInChanges } from '../core/protocol/job-change.js';
import type { JobChange, JobChangeResult, JobsView } from '../core/protocol/job-protocol.js';
import type {
  AppChange,
  AppChangeResult,
  PublishedEvent,
  ServicesChange,
  ServicesEvent,
} from '../core/protocol/protocol.js';
import { toDefinitionChange } from '../core/read/project-definitions.js';
import type { ChangeAuthorAndMessage } from '../records/apps.js';
import type { TrafficReport } from '../records/traffic.js';
import { measureDefinition } from '../spec/rules/definition-size.js';
import type { SpecWithFiles } from '../spec/secrets/file-map.js';
import { mapFiles, mapJobFiles } from '../spec/secrets/file-map.js';
import { costOfChange, costOfJobChange, costOfRelease } from '../store/change-cost.js';
import { toStoredFile } from '../store/file-contents.js';
import { createIsOwnedKey } from '../store/owned-keys.js';
import type { IdempotencyReceipt } from '../store/receipts.js';
import type { RecordCodec } from '../store/record-codec.js';
import { fitsInOneStoreValue } from '../store/record-codec.js';
import type { StoreCost, StoreOwner } from '../store/store-space.js';
import type { KeyChanges } from '../store/value-parts.js';
import type { DriverVolumeGate } from './driver-volume-gate.js';
import type { RequestResultEffect } from './event-loop.js';
import type { FeatureGate } from './feature-gate.js';
import { validateWhitelistedRole } from './role-whitelist.js';
import type { ActiveScheduler, OnAccepted } from './services.js';
import type { TermStore } from './term-store.js';

export interface RequestDispatcherOptions {
  readonly machine: { readonly view: ServicesView; readonly jobs: JobsView };
  /** The term's store. Undefined if the core's records are not persisted. */
  readonly store?: Pick<TermStore, 'addReceipt' | 'findReceipt' | 'space' | 'whenDurable'> | undefined;
  readonly records?: Pick<RecordCodec, 'hasFileContent' | 'journal'> | undefined;
  /** Undefined if no other scheduler can take over. */
  readonly gate?: FeatureGate | undefined;
  readonly driverVolumes?: DriverVolumeGate | undefined;
  /** Returns the masters' `--roles`, or undefined if any role is allowed. */
  listedRoles(): ReadonlySet<string> | undefined;
  readonly listSecrets?: ActiveScheduler['listSecrets'] | undefined;
  /** Resolves an image tag to a digest through the agents. If undefined, images stay unpinned. */
  readonly resolveImage?: ActiveScheduler['resolveImage'] | undefined;
  readonly extendTask?: ActiveScheduler['extendTask'];
  readonly loadArchive?: ActiveScheduler['loadArchive'];
  readonly ingresses?: ActiveScheduler['ingresses'];
  readonly admitIngress?: ActiveScheduler['admitIngress'] | undefined;
  post(event: ServicesEvent): void;
}

interface Waiting {
  readonly onAccepted: OnAccepted | undefined;
  resolve(answer: AppChangeResult | JobChangeResult): void;
  reject(error: MesoError): void;
}

/** Maximum number of pending requests. More would only queue behind the store. */
const MAX_WAITING = 10_000;
/** Result types that leave the state unchanged. */
const UNCHANGED: ReadonlySet<(AppChangeResult | JobChangeResult)['type']> = new Set([
  'planned',
  'stale',
  'locked',
  'unknown',
  'refused',
] as const);
const MAX_DEFINITION_BYTES = 2 * 2 ** 20;
const TOO_LARGE = 'is too large to store: the limit is 256 KiB of compressed JSON';

export class RequestDispatcher implements ActiveScheduler {
  readonly #options: RequestDispatcherOptions;
  readonly #waiting = new Map<number, Waiting>();
  readonly #listeners = new Set<(event: PublishedEvent) => void>();
  readonly #isContentStored = (digest: string) => this.#options.records?.hasFileContent(digest) ?? false;
  readonly #term = createSharedAbortController();
  #lastId = 0;

  constructor(options: RequestDispatcherOptions) {
    this.#options = options;
  }

  get view(): ServicesView {
    return this.#options.machine.view;
  }

  get jobs(): JobsView {
    return this.#options.machine.jobs;
  }

  get ingresses(): ActiveScheduler['ingresses'] {
    return this.#options.ingresses;
  }

  get hasJournal(): boolean {
    return this.#options.records?.journal.isEmpty === false;
  }

  get termEnded(): AbortSignal {
    return this.#term.signal;
  }

  readonly admitIngress = (address: string, role: string) => this.#options.admitIngress?.(address, role);

  readonly resolveImage: ActiveScheduler['resolveImage'] = async (...request) =>
    this.#options.resolveImage?.(...request) ?? { outcome: 'FOUND' };

  readonly extendTask = async (taskId: string, seconds: number) => this.#options.extendTask?.(taskId, seconds);

  readonly loadArchive = async () => this.#options.loadArchive?.();

  reportTraffic(report: TrafficReport, principal: string | undefined): void {
    this.#options.post({ kind: 'traffic', report, principal });
  }

  async submitChange(
    requested: ServicesChange,
    by: ChangeAuthorAndMessage,
    onAccepted?: OnAccepted,
  ): Promise<AppChangeResult> {
    const change = toDefinitionChange(this.view, this.jobs, requested);
    const listed = this.#options.listedRoles();
    for (const { id, spec } of change.type === 'apps' ? change.apps : []) {
      const before = this.view.apps.get(id)?.spec;
      if (spec === null) continue;
      const message =
        validateMemory(id, spec, before) ??
        (fitsInOneStoreValue({ spec: mapFiles(spec, toStoredFile), by })
          ? validateWhitelistedRole(listed, id, spec.role, before?.role)
          : `${id} ${TOO_LARGE}`);
      if (message !== undefined) return { type: 'refused', status: 422, message };
    }
    const jobs = change.type === 'apps' ? (change.jobs ?? []).map((one) => one.change) : [];
    const [invalid] = jobs.flatMap((one) => this.#validateJobChange(one) ?? []);
    if (invalid !== undefined) return { type: 'refused', status: 422, message: invalid };
    const specs = specsInChanges(jobs);
    const { gate } = this.#options;
    const checks = [
      requested.type === 'project' ? gate?.checkProjectChange(requested) : undefined,
      gate?.checkChange(change, requested),
      ...jobs.map((one) => gate?.checkJobChange(one, specs.get(jobIdInChange(one)))),
    ].filter((check) => check !== undefined);
    const conflict = checks.length === 0 ? undefined : (await Promise.all(checks)).find((why) => why !== undefined);
    if (conflict !== undefined) return { type: 'refused', status: 409, message: conflict };
    const volumeCheck = this.#options.driverVolumes?.checkChange(change);
    const taken = volumeCheck === undefined ? undefined : await volumeCheck;
    if (taken !== undefined) return { type: 'refused', status: 409, message: taken };
    const jobCosts = jobs.map((one) =>
      costOfJobChange(one, this.jobs, this.#isContentStored, specs.get(jobIdInChange(one))),
    );
    const planCost = costOfRelease(requested, this);
    const cost = costOfChange(change, this.view, this.#isContentStored, [...jobCosts, planCost]);
    return (await this.#submit(
      cost,
      this.#ownersOf(change.boundRoles, change.type === 'apps' ? change.apps : [], jobs),
      (id) => ({ kind: 'request', id, change: requested, by }),
      change.type === 'apps' && change.isDryRun === true ? undefined : onAccepted,
    )) as AppChangeResult;
  }

  async submitJobChange(change: JobChange, onAccepted?: OnAccepted): Promise<JobChangeResult> {
    const message = this.#validateJobChange(change);
    if (message !== undefined) return { type: 'refused', status: 422, message };
    const jobId = jobIdInChange(change);
    const check = this.#options.gate?.checkJobChange(change);
    if (check !== undefined) {
      const before = this.jobs.jobs.get(jobId)?.spec;
      const conflict = await check;
      if (conflict !== undefined) return { type: 'refused', status: 409, message: conflict };
      // The request was authorized against `before`. Unlike for an app, the core does not detect a stale change.
      if (this.jobs.jobs.get(jobId)?.spec !== before)
        throw new MesoError('OVERLOADED', `another request changed job ${jobId} at the same time: try again`);
    }
    const cost = costOfJobChange(change, this.jobs, this.#isContentStored);
    return (await this.#submit(
      cost,
      this.#ownersOf(change.boundRoles, [], [change]),
      (id) => ({ kind: 'job-request', id, change }),
      onAccepted,
    )) as JobChangeResult;
  }

  async supportsReleases(): Promise<boolean> {
    // Skip the check if a project exists. Otherwise the loss of the upgraded agents could make clients deploy that
    // project as separate apps.
    return this.view.projects.size > 0 || (await this.#options.gate?.checkReleases('a project')) === undefined;
  }

  async supportsConditionGroups(): Promise<boolean> {
    return (await this.#options.gate?.allowsConditionGroups()) ?? true;
  }

  listSecrets(names: readonly string[]): Promise<readonly SecretInfo[]> {
    return this.#options.listSecrets?.(names) ?? Promise.resolve([]);
  }

  whenDurable(): Promise<boolean> {
    return this.#options.store?.whenDurable() ?? Promise.resolve(true);
  }

  findReceipt(key: string): IdempotencyReceipt | undefined {
    return this.#options.store?.findReceipt(key);
  }

  onPublished(listener: (event: PublishedEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves a pending request with the core's result. Returns the changes that store its receipt, if it has one. */
  answer({ answer, id }: RequestResultEffect): Promise<KeyChanges> | undefined {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    waiting?.resolve(answer);
    if (UNCHANGED.has(answer.type)) return undefined;
    return waiting
      ?.onAccepted?.()
      ?.then((receipt) => (receipt && this.#options.store?.addReceipt(receipt)) ?? new Map());
  }

  publish(event: PublishedEvent): void {
    for (const listener of [...this.#listeners]) listener(event);
  }

  close(): void {
    this.#term.abort(termEnded());
    for (const { reject } of this.#waiting.values()) reject(termEnded());
    this.#waiting.clear();
    this.#listeners.clear();
  }

  #validateJobChange(change: JobChange): string | undefined {
    const id = jobIdInChange(change);
    const stored = this.jobs.findJob(id)?.spec.run;
    if (change.type !== 'put-job') {
      // Measure only the overrides. A definition in `spec` is measured separately, by a dry run of `put-job`.
      const overrides = { ...change, spec: undefined };
      return validateMemory(id, overrides as SpecWithFiles, stored);
    }
    if (!fitsInOneStoreValue(mapJobFiles(change, toStoredFile).spec)) return `${id} ${TOO_LARGE}`;
    const { run } = change.spec;
    return (
      validateWhitelistedRole(this.#options.listedRoles(), id, run.role, stored?.role) ??
      validateMemory(id, run, stored)
    );
  }

  /**
   * Returns the account and teams whose store space quotas a change is charged to. If the change has no workloads, the
   * account's teams are used.
   */
  #ownersOf(boundRoles: BoundRoles, apps: readonly AppChange[], jobs: readonly JobChange[]): readonly StoreOwner[] {
    const ownerOf = (roles: readonly string[]) => ({
      id: roles.join(' '),
      createIsOwnedKey: () => createIsOwnedKey(roles, this),
    });
    const runs = jobs.map((one) => (one.type === 'put-job' ? one : this.jobs.findJob(jobIdInChange(one)))?.spec.run);
    const changed = [...apps.map(({ spec }) => spec), ...runs].flatMap((spec) => spec?.role ?? []);
    const teams = teamsOf(this.view.teams, changed.length > 0 ? changed : (boundRoles ?? []));
    return [
      ...teams.map((team) => ({ ...ownerOf(rolesOfTeam(team)), team })),
      ...(boundRoles ? [ownerOf(boundRoles)] : []),
    ];
  }

  async #submit(
    cost: StoreCost,
    owners: readonly StoreOwner[],
    eventOf: (id: number) => ServicesEvent,
    onAccepted: OnAccepted | undefined,
  ): Promise<AppChangeResult | JobChangeResult> {
    if (this.termEnded.aborted) throw termEnded();
    if (this.#waiting.size >= MAX_WAITING)
      throw new MesoError('OVERLOADED', 'too many pending app and job changes: try again soon');
    const release = this.#options.store?.space.reserve(cost, ...owners);
    if (typeof release === 'string') return { type: 'refused', status: 409, message: release };
    const id = ++this.#lastId;
    try {
      return await new Promise((resolve, reject) => {
        this.#waiting.set(id, { onAccepted, resolve, reject });
        this.#options.post(eventOf(id));
      });
    } finally {
      release?.();
    }
  }
}

/**
 * Returns an error if a definition exceeds the memory limit and is new or has grown. The store limits only the
 * compressed size, but each version in a history is held in memory and encoded again at every change.
 */
function validateMemory(id: string, spec: SpecWithFiles, before: SpecWithFiles | undefined): string | undefined {
  const { bytes } = measureDefinition(spec);
  if (bytes <= MAX_DEFINITION_BYTES || (before !== undefined && bytes <= measureDefinition(before).bytes))
    return undefined;
  return `${id} is too large: it needs about ${formatBytes(bytes)} of memory, and the limit is ${formatBytes(MAX_DEFINITION_BYTES)}. Shorten its values, lists and constraint patterns`;
}

function termEnded(): MesoError {
  return new MesoError('NOT_LEADER', 'the scheduler lost leadership before it applied the change: try again');
}
