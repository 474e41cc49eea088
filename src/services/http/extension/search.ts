/** GET /mesoctl/v1/search: searches the names that the caller may see. It computes the state only of the best matches. */

import { workloadName } from '../../../base/text/format.js';
import { MATCH_RANKS, MAX_SEARCH_CHARS, NameSearch } from '../../../base/text/name-search.js';
import { labelOfJob } from '../../../wire/job-label.js';
import type { VolumeReport } from '../../api/reports.js';
import type { SearchReport } from '../../api/search.js';
import { ownerOfRelease } from '../../auth/permissions.js';
import { appStatusOf } from '../../core/read/problems.js';
import { listProjects } from '../../core/state/projects.js';
import { sharedVolumeIn } from '../../records/reservations.js';
import { routesOf } from '../../spec/network/routes.js';
import type { ApiRequest } from '../api-request.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { ErrorReply, jsonReply, type Reply } from '../reply.js';
import { collectVolumes } from './volumes.js';

export async function searchNames(request: ApiRequest): Promise<Reply> {
  const text = request.query.get('text') ?? '';
  if (text.length > MAX_SEARCH_CHARS)
    return new ErrorReply(422, `"text" must have at most ${MAX_SEARCH_CHARS} characters`);
  const { apps, routedApps, routes } = await searchApps(request, text);
  const projects = searchProjects(request, text, routedApps);
  const jobs = await searchJobs(request, text);
  const allVolumes = await collectVolumes(request);
  const volumes = await searchVolumes(allVolumes, text);
  const owners = new Set(volumes.matches.map(({ item }) => item.appId));
  const { view } = request.services;
  return jsonReply({
    projects: projects.matches,
    apps: apps.matches.flatMap(({ item: id, ...match }) => {
      // The app may have been deleted while the search yielded.
      const app = view.apps.get(id);
      if (app === undefined || !request.permissions.maySee(app.spec)) return [];
      const { problem, state } = appStatusOf(view, app, Date.now());
      return { ...match, item: { id, state, severity: problem?.severity } };
    }),
    jobs: jobs.matches,
    routes: routes.matches,
    volumes: volumes.matches.map(({ item: { agentId, id }, ...match }) => ({ ...match, item: { agentId, id } })),
    volumeReports: allVolumes.filter(({ appId }) => owners.has(appId)),
    hasMore: [projects, apps, jobs, routes, volumes].some(({ hasMore }) => hasMore),
  } satisfies SearchReport);
}

function searchProjects(
  { permissions, services: { jobs, view } }: ApiRequest,
  text: string,
  routedApps: readonly string[],
) {
  const projects = new NameSearch<string>(text);
  for (const [release] of listProjects(view, jobs)) {
    if (!permissions.maySeeOwner(ownerOfRelease(release))) continue;
    const { project, steps } = release;
    const isRouted = routedApps.some((id) => id in steps);
    projects.addRanked(project, project, projects.rank(project) ?? (isRouted ? MATCH_RANKS.alias : undefined));
  }
  return projects;
}

/** An app also matches through its route. `routedApps` has the IDs of the apps behind the best routes. */
async function searchApps({ permissions, services: { view } }: ApiRequest, text: string) {
  const apps = new NameSearch<string>(text);
  const routes = new NameSearch<SearchReport['routes'][number]['item']>(text);
  await forEachInTimeSlices([...view.apps.values()], ({ isDeleting, spec }) => {
    if (!permissions.maySee(spec)) return;
    apps.add(spec.id, workloadName(spec.id), [spec.id]);
    if (isDeleting || spec.routes === undefined) return;
    for (const { key } of routesOf(spec))
      routes.add({ key, app: spec.id }, key.replace(/^https?:\/\/|\/$/g, ''), [key, `${key}/`]);
  });
  const routedApps = [...new Set(routes.matches.map(({ item }) => item.app))];
  for (const id of routedApps)
    if (apps.rank(workloadName(id), [id]) === undefined) apps.addRanked(id, workloadName(id), MATCH_RANKS.alias);
  return { apps, routes, routedApps };
}

async function searchJobs({ permissions, services }: ApiRequest, text: string) {
  const jobs = new NameSearch<string>(text);
  await forEachInTimeSlices([...services.jobs.jobs.values()], ({ spec }) => {
    const name = workloadName(spec.id);
    if (permissions.maySee(spec.run)) jobs.add(spec.id, labelOfJob(spec) ?? name, [name, spec.id]);
  });
  return jobs;
}

async function searchVolumes(all: readonly VolumeReport[], text: string) {
  const volumes = new NameSearch<VolumeReport>(text);
  await forEachInTimeSlices(all, (volume) => {
    const app = workloadName(volume.appId);
    const instance = `${app}/${volume.instanceId.replace(/^.*instance-/, '')}`;
    const name = sharedVolumeIn(volume) ?? (volume.name === '' ? app : `${app}:${volume.name}`);
    volumes.add(volume, name, [instance, volume.id]);
  });
  return volumes;
}
