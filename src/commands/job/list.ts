import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { listFlags, showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { JOB_COLUMNS } from '../../views/fields/services/service-fields.js';

export default class JobList extends BaseCommand {
  static override summary = 'List jobs with their last and next run, failed jobs first.';
  static override examples = [
    'mesoctl job list',
    'mesoctl job list --all --mine',
    'mesoctl job list --json | jq -r \'.[] | select(.last_run.state == "failed") | .id\'',
  ];
  static override helpExtras = {
    next: 'mesoctl job show JOB · mesoctl why job JOB',
    exits: '0 even if the list is empty · 5 no built-in scheduler · 7 no response within --timeout',
    columns: JOB_COLUMNS.map(({ key }) => key),
  };
  static override baseFlags = servicesFlags;
  static override flags = {
    ...showFlags,
    all: Flags.boolean({ summary: 'also list the unnamed jobs that ended between 1 and 30 days ago' }),
    mine: Flags.boolean({ summary: 'list only the jobs that your account owns' }),
    columns: listFlags.columns,
    'no-header': listFlags['no-header'],
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(JobList);
    const { listJobs } = await import('../../cli/workloads/job/list-jobs.js');
    await listJobs(flags);
  }
}
