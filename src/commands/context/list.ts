import { BaseCommand, globalFlags } from '../../cli/base-command.js';
import { jsonFlag, showFlags } from '../../cli/shared/args/client-flags.js';

export default class ContextList extends BaseCommand {
  static override summary = 'List saved contexts and mark the current one.';
  static override examples = ['mesoctl context list', 'mesoctl context list -o name | xargs -n 1 mesoctl context test'];
  static override helpExtras = { next: 'mesoctl context use CONTEXT · mesoctl context add NAME --master HOST:PORT' };
  static override baseFlags = { ...globalFlags, ...jsonFlag };
  static override flags = showFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(ContextList);
    const { openConsole } = await import('../../cli/shared/output/console.js');
    const { listContexts } = await import('../../cli/access/context/list-contexts.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    await listContexts(resolveOutputFormat(flags), process.env, openConsole());
  }
}
