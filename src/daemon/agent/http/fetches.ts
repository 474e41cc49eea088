/**
 * Handles `GET /fetches`, the download progress of task images and files. It extends the Mesos API; see
 * docs/extension-api.md#files-of-tasks.
 */
import type { DownloadProgress } from '../../../wire/download-progress.js';
import { downloadsOf } from '../shell/downloads.js';
import type { AgentSite } from './site.js';

export interface DescribedFetch extends DownloadProgress {
  readonly framework_id: string;
  readonly task_id: string;
  readonly container_id: string;
}

export function describeFetches(site: AgentSite): readonly DescribedFetch[] {
  const sources = { images: site.images, fetcher: { progressOf: site.fetchProgress } };
  const frameworks = [...(site.findView()?.frameworks.values() ?? [])];
  return frameworks.flatMap(({ tasks }) =>
    [...tasks.values()].flatMap(({ container: { id: container_id }, frameworkId: framework_id, taskId: task_id }) =>
      downloadsOf(sources, container_id).map((progress) => ({ framework_id, task_id, container_id, ...progress })),
    ),
  );
}
