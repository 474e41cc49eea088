/**
 * The recent events of one term. When the log is full, the role with the most events loses its oldest.
 *
 * Invariant: a reader gets every event after its cursor that it may see, or else a reset. Pure.
 */
import type { EventPage, EventResource } from '../../api/resources.js';
import type { Permissions, WorkloadOwner } from '../../auth/permissions.js';

const MAX_EVENTS = 10_000;

interface Entry {
  readonly sequence: number;
  readonly owner: WorkloadOwner;
  readonly event: EventResource;
  readonly project: string | undefined;
}

interface RoleLog {
  /** The role's events, oldest first. Never empty. */
  readonly entries: Entry[];
  /** The sequence number of the role's newest evicted event. */
  evictedThrough: number;
}

export class EventLog {
  readonly #roles = new Map<string, RoleLog>();
  #size = 0;
  #lastSequence = 0;
  /** The sequence number of the newest evicted event among the roles whose events have all been evicted. */
  #evictedThrough = 0;

  /** `termId` distinguishes the cursors of this log from those of other terms. */
  constructor(private readonly termId: string) {}

  append(owner: WorkloadOwner, event: EventResource, project?: string): void {
    const log = this.#roles.get(owner.role) ?? { entries: [], evictedThrough: 0 };
    this.#roles.set(owner.role, log);
    log.entries.push({ sequence: ++this.#lastSequence, owner, event, project });
    if (++this.#size > MAX_EVENTS) this.#evict();
  }

  /**
   * Returns up to `limit` visible events after `cursor`, or from the start if it is undefined. Returns a reset if the
   * cursor is unknown or later events were evicted.
   */
  read(
    reader: Pick<Permissions, 'maySeeOwner' | 'maySeeRole'>,
    cursor: string | undefined,
    limit: number,
    project?: string,
  ): EventPage {
    const after = cursor === undefined ? 0 : this.#parseCursor(cursor);
    const reset = { events: [], cursor: this.#formatCursor(this.#lastSequence), reset: true };
    if (after === undefined) return reset;
    const found: Entry[] = [];
    let evictedThrough = this.#evictedThrough;
    for (const [role, log] of this.#roles) {
      const from = log.entries.findLastIndex(({ sequence }) => sequence <= after) + 1;
      if (from === log.entries.length || !reader.maySeeRole(role)) continue;
      evictedThrough = Math.max(evictedThrough, log.evictedThrough);
      for (const entry of log.entries.slice(from))
        if ((project === undefined || entry.project === project) && reader.maySeeOwner(entry.owner)) found.push(entry);
    }
    if (cursor !== undefined && evictedThrough > after) return reset;
    const page = found.sort((a, b) => a.sequence - b.sequence).slice(0, limit);
    const last = found.length > limit ? page.at(-1)?.sequence : undefined;
    return {
      events: page.map(({ event }) => event),
      cursor: this.#formatCursor(last ?? this.#lastSequence),
      reset: false,
    };
  }

  #evict(): void {
    const [role, log] = [...this.#roles].reduce((a, b) => (b[1].entries.length > a[1].entries.length ? b : a));
    log.evictedThrough = log.entries.shift()?.sequence ?? 0;
    this.#size--;
    if (log.entries.length > 0) return;
    this.#roles.delete(role);
    this.#evictedThrough = Math.max(this.#evictedThrough, log.evictedThrough);
  }

  #formatCursor(sequence: number): string {
    return `${this.termId}.${sequence}`;
  }

  /** Returns the cursor's sequence number, or undefined if this log did not issue the cursor. */
  #parseCursor(cursor: string): number | undefined {
    const sequence = Number(/\.(\d+)$/.exec(cursor)?.[1]);
    return cursor === this.#formatCursor(sequence) && sequence <= this.#lastSequence ? sequence : undefined;
  }
}
