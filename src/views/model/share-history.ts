/** Samples the dominant share and the fair share of the largest frameworks. Uses master time. Pure. */
import type * as api from '../../wire/gen/mesoctl-api.js';
import type { FrameworkShares, ShareHistory } from '../fields/rows.js';
import { replaceControlChars } from '../text/width.js';
import type { ModelState } from './model-state.js';

const SAMPLE_SECONDS = 2;
const MAX_POINTS = 150;
const MAX_FRAMEWORKS = 12;

export const NO_SHARES: ShareHistory = { times: [], frameworks: [], total: 0 };

/** Returns `history` with a new sample, or the same object if none is due. Gaps are not backfilled. */
export function sampleShares(history: ShareHistory, state: ModelState): ShareHistory {
  const now = Math.floor(state.clock.now / SAMPLE_SECONDS) * SAMPLE_SECONDS;
  if (now === history.times.at(-1)) return history;
  const earlier = new Map(history.frameworks.map((series) => [series.key, series]));
  const frameworks: FrameworkShares[] = [];
  for (const { framework, key, usage } of state.tables.frameworks.rows()) {
    if (framework.state === 'COMPLETED') continue;
    const shares = withPoint(earlier.get(key)?.shares, usage.dominant_share ?? 0);
    const fairShares = withPoint(earlier.get(key)?.fairShares, fairShareOf(framework, state));
    if (shares.some(Boolean) || fairShares.some(Boolean))
      frameworks.push({ key, name: replaceControlChars(state.frameworkName(key)), shares, fairShares });
  }
  if (frameworks.length === 0) return NO_SHARES;
  return {
    times: withPoint(history.times, now),
    frameworks: frameworks.sort((a, b) => sizeOf(b) - sizeOf(a)).slice(0, MAX_FRAMEWORKS),
    total: frameworks.length,
  };
}

/** Returns the largest frameworks in the order of their names, so that rows keep their places while shares cross. */
export function largestShares({ frameworks }: ShareHistory, count: number): readonly FrameworkShares[] {
  return frameworks.slice(0, count).sort((a, b) => a.name.localeCompare(b.name) || a.key.localeCompare(b.key));
}

/** Adds up the framework's fair shares in the visible roles for which it wants offers. */
function fairShareOf(framework: api.Framework, { tables }: ModelState): number {
  const { back_pressured, deactivated, roles = [], state } = framework;
  if (state !== 'ACTIVE' || deactivated || back_pressured) return 0;
  const suppressed = new Set(framework.suppressed_roles);
  return roles
    .filter((name) => !suppressed.has(name))
    .reduce((sum, name) => sum + (tables.roles.get(name)?.role.framework_fair_share ?? 0), 0);
}

/** A starved framework is as large as its fair share. */
function sizeOf({ fairShares, shares }: FrameworkShares): number {
  return Math.max(shares.at(-1) ?? 0, fairShares.at(-1) ?? 0);
}

/** Rounds the point, because the series are sent to browsers. */
function withPoint(series: readonly number[] | undefined, point: number): readonly number[] {
  return [...(series ?? []).slice(1 - MAX_POINTS), Number(point.toFixed(4))];
}
