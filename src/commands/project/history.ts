import { BaseCommand } from '../../cli/base-command.js';
import { listFlags, showFlags } from '../../cli/shared/args/client-flags.js';
import { projectArgs, servicesFlags } from '../../cli/shared/args/services-flags.js';
import { RELEASE_COLUMNS } from '../../views/fields/services/service-fields.js';

export default class ProjectHistory extends BaseCommand {
  static override summary = 'List the last 20 releases of a project, newest first: what changed, or why it failed.';
  static override examples = [
    'mesoctl project history shop',
    "mesoctl project history shop --json | jq '.[0].services'",
  ];
  static override helpExtras = {
    next: 'mesoctl project rollback PROJECT RELEASE',
    exits: '3 no such project · 5 no built-in scheduler',
    columns: RELEASE_COLUMNS.map(({ key }) => key),
  };
  static override baseFlags = servicesFlags;
  static override args = projectArgs;
  static override flags = { ...showFlags, columns: listFlags.columns, 'no-header': listFlags['no-header'] };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ProjectHistory);
    const { listReleases } = await import('../../cli/workloads/project/list-projects.js');
    await listReleases(args.project, flags);
  }
}
