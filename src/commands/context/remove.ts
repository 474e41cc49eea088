import { BaseCommand, globalFlags } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';

export default class ContextRemove extends BaseCommand {
  static override summary = 'Remove a context without affecting its cluster.';
  static override examples = ['mesoctl context remove lab'];
  static override helpExtras = { next: 'mesoctl context list', exits: '3 no such context' };
  static override baseFlags = globalFlags;
  static override args = { context: Args.string({ description: 'context name', required: true }) };

  async run(): Promise<void> {
    const { args } = await this.parse(ContextRemove);
    const { openConsole } = await import('../../cli/shared/output/console.js');
    const { removeContext } = await import('../../cli/access/context/change-contexts.js');
    await removeContext(args.context, process.env, openConsole());
  }
}
