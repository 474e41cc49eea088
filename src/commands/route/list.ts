import { BaseCommand } from '../../cli/base-command.js';
import { listFlags, showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class RouteList extends BaseCommand {
  static override summary = 'List the routes of apps and the ingresses that serve them.';
  static override description =
    'READY is the number of instances that get requests. REQ/S, FAILED and P95 (latency) cover the last minute. Routes with a problem come first.';
  static override examples = ['mesoctl route list', "mesoctl route list --json | jq '.[].backends'"];
  static override usage = '[flags]';
  static override helpExtras = {
    next: 'mesoctl why route URL',
    exits: '0 even if the list is empty · 5 no master',
    columns: ['route', 'app', 'ready', 'served_by', 'requests', 'failed', 'p95'],
  };
  static override baseFlags = servicesFlags;
  static override flags = { ...showFlags, columns: listFlags.columns, 'no-header': listFlags['no-header'] };

  async run(): Promise<void> {
    const { flags } = await this.parse(RouteList);
    const { listRoutes } = await import('../../cli/workloads/route/list-routes.js');
    await listRoutes(flags);
  }
}
