import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, listFlags, showFlags } from '../../cli/shared/args/client-flags.js';

export default class FrameworkReservations extends BaseCommand {
  static override summary = 'List the dynamic reservations of other frameworks.';
  static override description =
    "Marathon's labels name the framework and the instance. A reservation is orphaned if that framework is removed.";
  static override examples = ['mesoctl framework reservations', 'mesoctl framework reservations marathon'];
  static override helpExtras = {
    next: 'mesoctl framework unreserve FRAMEWORK · mesoctl volume list',
    exits: '0 even if the list is empty · 5 no master',
    columns: ['framework', 'instance', 'host', 'role', 'state', 'resources'],
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = { framework: Args.string({ description: 'framework name, ID, or ID prefix or suffix' }) };
  static override flags = { ...showFlags, columns: listFlags.columns, 'no-header': listFlags['no-header'] };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(FrameworkReservations);
    const { listReservations } = await import('../../cli/cluster/framework/reservations.js');
    await listReservations(args.framework, flags);
  }
}
