import { BaseCommand } from '../../cli/base-command.js';
import { listFlags, showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { APP_COLUMNS } from '../../views/fields/services/service-fields.js';

export default class AppList extends BaseCommand {
  static override summary = 'List apps, those with problems first: state, ready instances, address.';
  static override description = [
    'CPU and MEM are totals for all desired instances. STATE is deploying, failing (tasks keep exiting), waiting',
    '(no matching offer), suspended (scaled to 0), degraded (fewer ready than desired), down (none is ready) or running.',
    "VERDICT is the app's status, such as ready, crash-loop or unplaced. CPU and MEM are reservations, not limits. CPU USED and MEM USED are measured totals.",
  ].join('\n');
  static override examples = [
    'mesoctl app list',
    "mesoctl app list --json | jq -r '.[] | select(.ready < .wanted) | .id'",
  ];
  static override helpExtras = {
    next: 'mesoctl app show APP · mesoctl why app APP',
    exits: '0 even if the list is empty · 5 no built-in scheduler · 7 no response within --timeout',
    columns: APP_COLUMNS.map(({ key }) => key),
  };
  static override baseFlags = servicesFlags;
  static override flags = { ...showFlags, columns: listFlags.columns, 'no-header': listFlags['no-header'] };

  async run(): Promise<void> {
    const { flags } = await this.parse(AppList);
    const { listApps } = await import('../../cli/workloads/app/list-apps.js');
    await listApps(flags);
  }
}
