/**
 * Cooldown for recently freed host ports. Clients may still connect to such a port, and would reach an unrelated task
 * if it were reused.
 */

const COOLDOWN_MS = 60_000;

export class PortCooldown {
  /** Maps "AGENT PORT" to the end of its cooldown in monotonic ms, in order of expiry. */
  readonly #until = new Map<string, number>();

  add(agentId: string, ports: readonly (number | null)[], nowMs: number): void {
    for (const port of ports) {
      if (port === null) continue;
      const key = `${agentId} ${port}`;
      this.#until.delete(key);
      this.#until.set(key, nowMs + COOLDOWN_MS);
    }
  }

  has(agentId: string, port: number): boolean {
    return this.#until.has(`${agentId} ${port}`);
  }

  expireUntil(nowMs: number): void {
    for (const [key, until] of this.#until) {
      if (until > nowMs) return;
      this.#until.delete(key);
    }
  }
}
