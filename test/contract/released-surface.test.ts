/**
 * Today's build keeps the surface of every release: commands, flags, arguments, exit statuses, JSON keys, messages, routes, metrics,
 * environment variables and the SDK. Additions are allowed. A wrong result may be corrected, but a released name stays.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Cluster } from '../harness/cluster.mjs';
import { mesoctlPath, projectRoot } from '../harness/process.mjs';
import { type Declarations, findNarrowedExports } from '../upgrade/client-surface.js';
import { RELEASE_0_1, RELEASES } from '../upgrade/released.js';
import { isRunningPart, type RoutePaths, readRunningSurface, startSurfaceCluster } from '../upgrade/running-surface.js';
import {
  findBreaks,
  type RecordedRelease,
  readExitStatuses,
  readWrittenSurface,
  type Surface,
} from '../upgrade/written-surface.js';

const releases = RELEASES.map(({ commit }) => {
  const text = readFileSync(join(projectRoot, `test/fixtures/released-${commit}.json`), 'utf8');
  return { commit, ...(JSON.parse(text) as RecordedRelease) };
});

/** Released keys that had wrong values and were removed on purpose, by release. */
const CORRECTED: Readonly<Record<string, readonly string[]>> = {
  [RELEASE_0_1.commit]: [
    // Such a task has no CPU limit. Its request is reported as `cpus_soft_limit`.
    '/containers of the agent: gone: $[].statistics.cpus_limit',
    '/monitor/statistics of the agent: gone: $[].statistics.cpus_limit',
    // A role lists only the resources that are allocated to it, as in Mesos.
    '/roles of the master: gone: $.roles[].resources.disk',
    '/roles of the master: gone: $.roles[].resources.gpus',
  ],
};

function partOf(surface: Surface, isRunning: boolean): Surface {
  return Object.fromEntries(Object.entries(surface).filter(([owner]) => isRunningPart(owner) === isRunning));
}

describe('commands, schemas, messages and the manual', () => {
  let today: Surface;
  beforeAll(async () => {
    today = { ...readWrittenSurface(projectRoot), ...(await readExitStatuses(projectRoot)) };
  });

  it.each(releases)('keep the surface of $commit', ({ surface }) => {
    expect(findBreaks(partOf(surface, false), today)).toEqual([]);
  });
});

// The apps and pods of this cluster run as the users `www-data` and `nobody`.
describe.skipIf(process.getuid?.() !== 0)('a running cluster (needs root)', () => {
  let cluster: Cluster | undefined;
  let today: Surface;
  beforeAll(async () => {
    const pathsOf = (kind: keyof RoutePaths) => [...new Set(releases.flatMap(({ paths }) => paths[kind] ?? []))];
    const paths = { master: pathsOf('master'), agent: pathsOf('agent'), services: pathsOf('services') };
    cluster = await startSurfaceCluster(mesoctlPath, true);
    const expected: Record<string, readonly string[]> = {};
    for (const [owner, entries] of releases.flatMap(({ surface }) => Object.entries(surface)))
      expected[owner] = [...new Set([...(expected[owner] ?? []), ...entries])];
    today = await readRunningSurface(cluster, paths, expected);
  }, 300_000);
  afterAll(() => cluster?.stop());

  it.each(releases)('keeps the routes, documents and metrics of $commit', ({ commit, surface }) => {
    expect([...findBreaks(partOf(surface, true), today)].sort()).toEqual(CORRECTED[commit] ?? []);
  });
});

describe('the SDK', () => {
  let narrowed: readonly (readonly string[])[];
  beforeAll(() => {
    const declarations = releases.map((release) => release.declarations);
    narrowed = findNarrowedExports([...declarations, widened(declarations[0] ?? {})], projectRoot);
  }, 300_000);

  /** Returns the declarations of an imaginary release with one more export and one wider parameter. */
  function widened(declarations: Declarations): Declarations {
    const entry = 'client/index.d.ts';
    const operator = 'client/operator-client.d.ts';
    return {
      ...declarations,
      [entry]: `${declarations[entry]}\nexport { gone } from './gone.js';`,
      'client/gone.d.ts': 'export declare function gone(): void;',
      [operator]: declarations[operator]?.replace('check(call: master.Call', 'check(call: master.Call | string') ?? '',
    };
  }

  it.each(releases)('keeps the exports and types of $commit', (release) => {
    expect(narrowed[releases.indexOf(release)]).toEqual([]);
  });

  it('comparison reports a removed export and a narrowed parameter', () => {
    const names = narrowed.at(-1)?.map((line) => line.split(':')[0]);
    expect(names).toEqual(expect.arrayContaining(['OperatorClient', 'gone']));
  });
});

describe('the comparison', () => {
  const old = { 'mesoctl task kill': ['--yes', 'needs argument task'], '/state of the master': ['GET', '$.id'] };

  it('accepts additions and removed requirements', () => {
    const more = {
      'mesoctl task kill': ['--yes', '--all'],
      '/state of the master': ['GET', 'POST', '$.id'],
      errors: [],
    };
    expect(findBreaks(old, more)).toEqual([]);
  });

  it('reports removals and new requirements', () => {
    const less = { 'mesoctl task kill': ['needs argument task', 'needs --reason'] };
    expect(findBreaks(old, less)).toEqual([
      'mesoctl task kill: gone: --yes',
      'mesoctl task kill: now needs --reason',
      '/state of the master: gone',
    ]);
  });
});
