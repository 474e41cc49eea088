/**
 * Changes the state of agents for the web UI and `top`, where a drain waits in the background. The progress of a drain
 * is held only in memory. If the process exits, the agent stays deactivated and can be drained again.
 */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type { EvacuatedTask } from '../../../services/api/reports.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import { type AgentStateChange, applyAgentChange, checkAgentChange, planAgentChange } from './agent-change.js';
import { describeOutcome, describePlannedOutages, describeSteps } from './agent-change-text.js';
import { type AgentChangePreview, type AgentChangeRequest, DEFAULT_DRAIN_DEADLINE } from './agent-request.js';
import { type AgentSession, fetchAgent, type Notice } from './agent-session.js';
import { DrainCancelledError, type EvacuationMonitor } from './evacuation.js';

export interface AgentChangerSession extends AgentSession {
  /** Resolves to undefined if the cluster runs no services. */
  readonly findScheduler: () => Promise<
    Pick<ServicesClient, 'evacuate' | 'evacuation' | 'powerOff' | 'volumes'> | undefined
  >;
  readonly displayName: (agentId: string) => string | undefined;
  /** Interrupts the drains that wait, when the process is about to exit. */
  readonly signal?: AbortSignal | undefined;
}

/** A drain that waits for apps or jobs, or has waited for them. */
export interface BackgroundDrain {
  readonly agentId: string;
  readonly name: string;
  /** When the drain stops waiting, in Unix milliseconds. */
  readonly deadlineAtMs: number;
  readonly awaited: readonly EvacuatedTask[];
  readonly warnings: readonly string[];
  /** Undefined while the drain waits. */
  readonly end?: DrainEnd | undefined;
}

export type DrainEnd = { readonly atMs: number } & (
  | { readonly state: 'accepted'; readonly outcome: string }
  | { readonly state: 'cancelled' }
  | { readonly state: 'failed'; readonly error: unknown }
);

export interface ConfirmedAgentChange extends AgentChangeRequest {
  /** Whether the user has confirmed a preview with `cannotMoveApps`. */
  readonly acceptsUnmovedApps: boolean;
}

export interface StartedAgentChange {
  /** Resolves to a message and warnings once the change is made, or once a drain has begun to wait. */
  readonly accepted: Promise<readonly [message: string, ...warnings: string[]]>;
  /** Resolves when nothing is left to do. Never rejects. */
  readonly ended: Promise<void>;
}

interface DrainEntry {
  drain: BackgroundDrain;
  readonly interrupt: AbortController;
}

const MAX_DEADLINE_MS = 24 * 3_600_000;
const ENDED_DRAIN_RETENTION_MS = 3_600_000;
const MAX_WARNINGS = 10;

/** Returns what the command prints with `--dry-run`. Rejects if the master would refuse the change. */
export async function previewAgentChange(
  request: AgentChangeRequest,
  session: AgentChangerSession,
): Promise<AgentChangePreview> {
  const { name, notes, plan, warnings } = await planRequest(request, session);
  await checkAgentChange(plan, session);
  const { cannotMoveApps, evacuation } = plan;
  return {
    name,
    outages: describePlannedOutages(plan),
    warnings,
    steps: describeSteps(plan, notes),
    waits: evacuation !== undefined,
    cannotMoveApps,
    hasNetworkVolumes: plan.networkVolumes.length > 0,
  };
}

export class AgentChanger {
  readonly #entries = new Map<string, DrainEntry>();

  /** `onChange` receives a drain whenever it has made progress or has ended. */
  constructor(private readonly onChange: (drain: BackgroundDrain) => void = () => undefined) {}

  /** The drains that still wait. */
  get waiting(): readonly BackgroundDrain[] {
    return [...this.#entries.values()].flatMap(({ drain }) => (drain.end === undefined ? drain : []));
  }

  /** Returns the latest drain of an agent, unless it ended long ago. */
  drainOf(agentId: string, nowMs: number): BackgroundDrain | undefined {
    this.#evictEnded(nowMs);
    return this.#entries.get(agentId)?.drain;
  }

  /** A change that the master has accepted replaces the agent's waiting drain. A refused change leaves it running. */
  start(request: ConfirmedAgentChange, session: AgentChangerSession): StartedAgentChange {
    let ended = Promise.resolve();
    const accepted: StartedAgentChange['accepted'] = new Promise((resolve, reject) => {
      ended = this.#run(request, session, resolve).catch(reject);
    });
    return { accepted, ended };
  }

  async #run(
    request: ConfirmedAgentChange,
    session: AgentChangerSession,
    accept: (result: Awaited<StartedAgentChange['accepted']>) => void,
  ): Promise<void> {
    const { agentId } = request;
    const { name, plan } = await planRequest(request, session);
    if (plan.cannotMoveApps && !request.acceptsUnmovedApps) {
      // A denied permission is the more useful error.
      await checkAgentChange(plan, session);
      throw new MesoError(
        'REFUSED',
        `${name} was not drained, because the built-in scheduler cannot move its apps at the moment. Try again, or kill its tasks now.`,
      );
    }
    let entry: DrainEntry | undefined;
    const laterWarnings: string[] = [];
    const monitor: EvacuationMonitor = {
      onNotice: ({ isWarning, text }) => {
        if (isWarning && laterWarnings.push(text) > MAX_WARNINGS) laterWarnings.shift();
        this.#update(entry, { warnings: [...laterWarnings] });
      },
      onWait: (deadlineMs) => {
        const { nowMs, signal } = session;
        const drain = { agentId, name, deadlineAtMs: nowMs() + deadlineMs, awaited: [], warnings: [] };
        entry = { drain, interrupt: new AbortController() };
        this.#cancel(agentId, nowMs());
        this.#entries.set(agentId, entry);
        accept([`Draining ${name}: its apps move first`]);
        return AbortSignal.any([entry.interrupt.signal, ...(signal ? [signal] : [])]);
      },
      onProgress: (awaited) => this.#update(entry, { awaited }),
    };
    try {
      const waited = await applyAgentChange(plan, monitor, session);
      const atMs = session.nowMs();
      const outcome = describeOutcome(waited?.agent ?? plan.agent, plan, { name, dryRun: false });
      if (entry === undefined && request.kind !== 'deactivate') this.#cancel(agentId, atMs);
      if (waited?.isInterrupted !== true) this.#update(entry, { end: { atMs, state: 'accepted', outcome } });
      accept([outcome, ...laterWarnings]);
    } catch (error) {
      if (entry === undefined) throw error;
      const atMs = session.nowMs();
      const isCancelled = error instanceof DrainCancelledError;
      this.#update(entry, { end: isCancelled ? { atMs, state: 'cancelled' } : { atMs, state: 'failed', error } });
    }
  }

  #update(entry: DrainEntry | undefined, changes: Partial<BackgroundDrain>): void {
    if (entry === undefined || entry.drain.end !== undefined) return;
    entry.drain = { ...entry.drain, ...changes };
    this.onChange(entry.drain);
  }

  #cancel(agentId: string, atMs: number): void {
    const entry = this.#entries.get(agentId);
    this.#update(entry, { end: { atMs, state: 'cancelled' } });
    entry?.interrupt.abort();
    this.#entries.delete(agentId);
    this.#evictEnded(atMs);
  }

  #evictEnded(nowMs: number): void {
    for (const [id, { drain }] of this.#entries)
      if (drain.end !== undefined && nowMs - drain.end.atMs > ENDED_DRAIN_RETENTION_MS) this.#entries.delete(id);
  }
}

async function planRequest(request: AgentChangeRequest, session: AgentChangerSession) {
  const { agentId } = request;
  const { findScheduler, timeoutMs } = session;
  const change = changeOf(request, session);
  const agent = await withinTimeout(timeoutMs, 'the agent', (signal) => fetchAgent(session, agentId, signal));
  const warnings: string[] = [];
  const notes: string[] = [];
  const onNotice = ({ isWarning, text }: Notice) => void (isWarning ? warnings : notes).push(text);
  const plan = await planAgentChange(agent, change, { findScheduler, onNotice }, session);
  return { name: session.displayName(agentId) || agent.hostname || agentId, notes, plan, warnings };
}

function changeOf(request: AgentChangeRequest, { findScheduler }: AgentChangerSession): AgentStateChange {
  const { deadline = DEFAULT_DRAIN_DEADLINE, kind, maxGrace, now } = request;
  if (kind === 'gone' && request.poweredOff === true) return { kind, powerOff: { findScheduler } };
  if (kind !== 'drain') return { kind };
  const maxGraceMs = maxGrace === undefined ? undefined : readDuration('maximum grace period', maxGrace);
  if (now === true) return { kind, maxGraceMs, markGone: false };
  const deadlineMs = readDuration('deadline', deadline);
  if (deadlineMs > MAX_DEADLINE_MS)
    throw new MesoError(
      'BAD_INPUT',
      `The deadline must not exceed ${formatElapsedMs(MAX_DEADLINE_MS)}. Use the command to wait longer.`,
    );
  return { kind, maxGraceMs, markGone: false, evacuation: { deadlineMs, maxGraceMs, findScheduler } };
}

function readDuration(field: string, text: string): number {
  const ms = parseDuration(text);
  if (isRejection(ms)) throw new MesoError('BAD_INPUT', `Invalid ${field}: ${ms.message}`);
  return ms;
}
