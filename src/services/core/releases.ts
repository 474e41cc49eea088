/** Chooses the version that a rollback restores. `versions` are those of one app, newest first, including the current one. Pure. */
import type { App } from './model.js';

export function lastHealthyOf(versions: readonly App[]): App | undefined {
  return versions.find(({ isUnproven }) => isUnproven !== true);
}
