/** How many agents run which release: counted by a leader, or by a client whose leader is too old for that. */

export interface ReleaseGroup<Version> {
  readonly version: Version;
  connected: number;
  disconnected: number;
  /** Of a few that are connected. */
  readonly hostnames: string[];
}

/** Enough to name the last few of an upgrade. */
const NAMED_HOSTS = 3;

export class ReleaseGroups<Version> {
  readonly #groups = new Map<Version, ReleaseGroup<Version>>();

  add(version: Version, hostname: string, isConnected: boolean): void {
    let group = this.#groups.get(version);
    if (group === undefined) {
      group = { version, connected: 0, disconnected: 0, hostnames: [] };
      this.#groups.set(version, group);
    }
    if (!isConnected) group.disconnected++;
    else if (group.connected++ < NAMED_HOSTS) group.hostnames.push(hostname);
  }

  /** In the order in which their first agents were added. */
  list(): ReleaseGroup<Version>[] {
    return [...this.#groups.values()];
  }
}
