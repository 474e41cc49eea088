/**
 * Writes test/fixtures/released-COMMIT.json from the release's own build. A release never changes, so run it again only to
 * record more: node --import tsx test/upgrade/record-surface.ts COMMIT
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { get } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';
import { projectRoot } from '../harness/process.mjs';
import { readDeclarations } from './client-surface.js';
import { checkOutRelease, RELEASE_0_1, releaseOf } from './released.js';
import { type RoutePaths, readRunningSurface, startSurfaceCluster } from './running-surface.js';
import { SERVICES_PATHS } from './services-surface.js';
import { type RecordedRelease, readExitStatuses, readWrittenSurface, type Surface } from './written-surface.js';

/** Only what every one of these clusters reports is recorded, which leaves out keys that depend on timing. */
const CLUSTERS = 3;

interface ReleasedRouter {
  paths(): readonly string[];
}
type AddRoutes = (router: ReleasedRouter, context: object) => void;

/** The first release has no /help, so its route tables are loaded from its modules. */
async function loadPaths(root: string): Promise<RoutePaths> {
  const load = (path: string): Promise<unknown> => import(join(root, 'dist/daemon', path));
  const { Router } = (await load('http/router.js')) as {
    readonly Router: new (names: readonly string[]) => ReleasedRouter;
  };
  const { addMasterRoutes } = (await load('master/http/routes.js')) as Readonly<Record<'addMasterRoutes', AddRoutes>>;
  const { addAgentRoutes } = (await load('agent/http/routes.js')) as Readonly<Record<'addAgentRoutes', AddRoutes>>;
  const [master = [], agent = []] = [addMasterRoutes, addAgentRoutes].map((add) => {
    const router = new Router([]);
    add(router, {});
    return router.paths();
  });
  return { master, agent };
}

async function requestPaths(cluster: Cluster): Promise<RoutePaths> {
  const [master = [], agent = []] = await Promise.all(
    [cluster.master, ...cluster.agents].map(async ({ url }) => (await get(`${url}/help`)).text.match(/^\/\S*/gm) ?? []),
  );
  return { master, agent, services: SERVICES_PATHS };
}

function intersect(left: Surface, right: Surface): Surface {
  return Object.fromEntries(
    Object.entries(left).map(([owner, entries]) => [owner, entries.filter((entry) => right[owner]?.includes(entry))]),
  );
}

/** Writes one line for each command, route or file. */
function format(release: RecordedRelease): string {
  const parts = Object.entries(release).map(([part, content]) => {
    const lines = Object.entries(content).map(([key, value]) => `    ${JSON.stringify(key)}: ${JSON.stringify(value)}`);
    return `  ${JSON.stringify(part)}: {\n${lines.join(',\n')}\n  }`;
  });
  return `{\n${parts.join(',\n')}\n}\n`;
}

const { binPath, commit, dir, hasServices } = await checkOutRelease(releaseOf(process.argv[2]));
const samples: Surface[] = [];
let paths: RoutePaths = { master: [], agent: [] };
while (samples.length < CLUSTERS) {
  const cluster = await startSurfaceCluster(binPath, hasServices);
  try {
    paths = await (commit === RELEASE_0_1.commit ? loadPaths(dir) : requestPaths(cluster));
    samples.push(await readRunningSurface(cluster, paths));
  } finally {
    await cluster.stop();
  }
}
const surface = { ...readWrittenSurface(dir), ...(await readExitStatuses(dir)), ...samples.reduce(intersect) };
const file = join(projectRoot, `test/fixtures/released-${commit}.json`);
writeFileSync(file, format({ surface, paths, declarations: readDeclarations(dir) }));
