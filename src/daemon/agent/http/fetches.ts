/**
 * Handles `GET /fetches`, the download progress of task images and files. It extends the Mesos API; see
 * docs/reference/extension-api.md#files-of-tasks.
 */
import type { DownloadProgress } from '../../../wire/download-progress.js';
import { listContainerDownloads } from '../shell/downloads.js';
import type { AgentHandlerContext } from './handler-context.js';

export interface TaskDownloadProgress extends DownloadProgress {
  readonly framework_id: string;
  readonly task_id: string;
  readonly container_id: string;
}

export function listActiveDownloads(context: AgentHandlerContext): readonly TaskDownloadProgress[] {
  const sources = { images: context.images, fetcher: { progressOf: context.fetchProgress } };
  const frameworks = [...(context.findView()?.frameworks.values() ?? [])];
  return frameworks.flatMap(({ tasks }) =>
    [...tasks.values()].flatMap(({ container: { id: container_id }, frameworkId: framework_id, taskId: task_id }) =>
      listContainerDownloads(sources, container_id).map((progress) => ({
        framework_id,
        task_id,
        container_id,
        ...progress,
      })),
    ),
  );
}
