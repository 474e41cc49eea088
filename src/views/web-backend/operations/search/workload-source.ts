/** Searches projects, apps, jobs, routes and volumes. The scheduler does the matching, so no list is transferred. */
import { MesoError } from '../../../../base/error.js';
import { workloadName } from '../../../../base/text/format.js';
import { findServicesClient } from '../../../../services/api/connection/find-client.js';
import { hasScheduler } from '../../../../services/api/connection/find-services.js';
import { toVolumeRows } from '../../../fields/services/volume-rows.js';
import { NO_RESULTS, type SourceSearch, toResults } from './source.js';

export const searchWorkloads: SourceSearch = async (context, text, signal) => {
  const services = await findServicesClient(context, signal);
  if (services === undefined) {
    if (!(await hasScheduler(context.client, signal))) return NO_RESULTS;
    throw new MesoError('NO_LEADER', 'the built-in scheduler is restarting: try again in a moment');
  }
  const { apps, hasMore, jobs, projects, routes, volumeReports, volumes } = await services.searchNames(text, signal);
  const volumeRows = toVolumeRows(volumeReports);
  const volumeMatches = volumes.flatMap(({ item: { agentId, id }, ...match }) => {
    const item = volumeRows.find((row) => row.agentId === agentId && row.id === id);
    return item === undefined ? [] : { ...match, item };
  });
  const results = [
    ...toResults('project', projects, (key) => ({ key })),
    ...toResults('app', apps, ({ id, severity, state }) => ({ key: id, detail: state, severity })),
    ...toResults('job', jobs, (key) => ({ key })),
    ...toResults('route', routes, ({ app, key }) => ({ key, detail: `to ${workloadName(app)}` })),
    ...toResults('volume', volumeMatches, ({ agentId, host, reference, severity, state }) => ({
      key: reference,
      detail: `${state} on ${context.model.displayNames?.ofId(agentId) ?? host}`,
      severity,
    })),
  ];
  return { results, hasMore };
};
