/** Implements `project list` and `project history`. */

import { projectRow, releaseRow } from '../../../views/fields/services/project-rows.js';
import { PROJECT_COLUMNS, RELEASE_COLUMNS } from '../../../views/fields/services/service-fields.js';
import { throwProjectNotFound } from '../../../views/operations/projects/session.js';
import { printList, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';

/** List settings shared by projects and releases. `--json` prints the resources of the API unchanged. */
const ROW_PARTS = {
  nameOf: ({ key }: { readonly key: string }) => key,
  recordOf: ({ record }: { readonly record: object }) => record,
  empty: { text: 'No projects yet.', hint: 'Try: mesoctl project deploy -f compose.yaml' },
};

export function listProjects(flags: ServicesListFlags): Promise<void> {
  const fetchRows = async (session: ServicesSession) =>
    (await send(session, (signal) => session.services.native.projects(signal)))
      .map((record) => ({ ...projectRow(record), record }))
      .sort((a, b) => a.rank - b.rank);
  return printList<Awaited<ReturnType<typeof fetchRows>>[number]>(
    { columns: PROJECT_COLUMNS, fetchRows, ...ROW_PARTS, explain: 'mesoctl why project' },
    flags,
  );
}

export function listReleases(name: string, flags: ServicesListFlags): Promise<void> {
  const fetchRows = async (session: ServicesSession) =>
    (
      (await send(session, (signal) => session.services.native.releases(name, signal))) ?? throwProjectNotFound(name)
    ).map((record) => ({ ...releaseRow(record, !session.console.isTerminal), record }));
  return printList<Awaited<ReturnType<typeof fetchRows>>[number]>(
    { columns: RELEASE_COLUMNS, fetchRows, ...ROW_PARTS },
    flags,
  );
}
