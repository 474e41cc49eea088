/** Names of projects, apps, jobs and storage classes, for completion. */
import type { Access } from '../../../client/access.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { waitForSchedulerAddress } from '../../../services/api/connection/find-services.js';
import { ServicesClient } from '../../../services/api/services-client.js';

interface Named {
  readonly names: readonly string[];
  readonly description: string;
}

export async function fetchWorkloadNames(
  client: Pick<OperatorClient, 'callExtension'>,
  access: Access | undefined,
  kind: 'PROJECTS' | 'APPS' | 'JOBS' | 'STORAGE_CLASSES',
  signal: AbortSignal,
): Promise<readonly Named[]> {
  const services = new ServicesClient({ address: await waitForSchedulerAddress(client, signal), access });
  if (kind === 'PROJECTS')
    return (await services.native.projects(signal)).map(({ name, verdict }) => ({
      names: [name],
      description: verdict.code,
    }));
  if (kind === 'STORAGE_CLASSES')
    return (await services.storageClasses(signal)).map(({ name, plugin }) => ({ names: [name], description: plugin }));
  if (kind === 'JOBS')
    return (await services.jobs(signal)).map(({ runs, spec }) => ({
      names: [spec.id],
      description: runs[0]?.state ?? '',
    }));
  return (await services.apps(signal)).map(({ id, ready, state, wanted }) => ({
    names: [id.slice(1), id.slice(id.lastIndexOf('/') + 1), id],
    description: `${state}  ${ready}/${wanted}`,
  }));
}
