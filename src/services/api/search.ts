/** The response of `GET /mesoctl/v1/search?text=TEXT`: the few objects of each kind whose names match best. */
import type { NameMatch } from '../../base/text/name-search.js';
import type { ServiceProblem } from '../records/problems.js';
import type { AppReport, VolumeReport } from './reports.js';

export interface SearchReport {
  /** Each item is the project's name. */
  readonly projects: readonly NameMatch<string>[];
  readonly apps: readonly NameMatch<
    Pick<AppReport, 'id' | 'state'> & { readonly severity?: ServiceProblem['severity'] | undefined }
  >[];
  /** Each item is the job's ID. */
  readonly jobs: readonly NameMatch<string>[];
  readonly routes: readonly NameMatch<{ readonly key: string; readonly app: string }>[];
  readonly volumes: readonly NameMatch<Pick<VolumeReport, 'agentId' | 'id'>>[];
  /** All volumes of the apps that have a matching one, because a volume's reference depends on its siblings. */
  readonly volumeReports: readonly VolumeReport[];
  /** Whether any kind has further matches. */
  readonly hasMore: boolean;
}
