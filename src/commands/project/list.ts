import { BaseCommand } from '../../cli/base-command.js';
import { listFlags, showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { PROJECT_COLUMNS } from '../../views/fields/services/service-fields.js';

export default class ProjectList extends BaseCommand {
  static override summary = 'List projects, those with problems first: status, ready instances, latest release.';
  static override description = [
    "VERDICT is the status of the project's worst service, and STATE the state of its latest release. MODIFIED means that a",
    'service was changed outside a release, for example by app scale.',
  ].join('\n');
  static override examples = ['mesoctl project list', "mesoctl project list --json | jq -r '.[].verdict.message'"];
  static override helpExtras = {
    next: 'mesoctl project show PROJECT · mesoctl why project PROJECT',
    exits: '0 even if the list is empty · 5 no built-in scheduler · 7 no response within --timeout',
    columns: PROJECT_COLUMNS.map(({ key }) => key),
  };
  static override baseFlags = servicesFlags;
  static override flags = { ...showFlags, columns: listFlags.columns, 'no-header': listFlags['no-header'] };

  async run(): Promise<void> {
    const { flags } = await this.parse(ProjectList);
    const { listProjects } = await import('../../cli/workloads/project/list-projects.js');
    await listProjects(flags);
  }
}
