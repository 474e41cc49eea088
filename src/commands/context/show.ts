import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlags, showFlags } from '../../cli/shared/args/client-flags.js';

export default class ContextShow extends BaseCommand {
  static override summary = 'Show which cluster commands use, and with --origin where that is set.';
  static override description = [
    'Order of precedence: flags, the environment (MESOCTL_MASTER, MESOCTL_CONTEXT), the current context, the local',
    'master.',
  ].join('\n');
  static override examples = [
    'mesoctl context show',
    'mesoctl context show --origin                        show the source of each value',
    'mesoctl context show prod',
    'PS1="(\\$(mesoctl context show -o name)) $PS1"        show the name in the bash prompt',
  ];
  static override helpExtras = {
    next: 'mesoctl context test · mesoctl context use CONTEXT',
    exits: '3 no such context',
  };
  static override baseFlags = clientFlags;
  static override args = { context: Args.string({ description: 'context name (default: the current context)' }) };
  static override flags = {
    ...showFlags,
    origin: Flags.boolean({ summary: 'show the flag, variable or file that sets each value', default: false }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ContextShow);
    const { openConsole } = await import('../../cli/shared/output/console.js');
    const { chooseCluster } = await import('../../client/contexts/choose-cluster.js');
    const { showContext } = await import('../../cli/access/context/show-context.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const cluster = await chooseCluster({ master: flags.master, context: args.context ?? flags.context }, process.env);
    await showContext(
      cluster,
      { format: resolveOutputFormat(flags), origin: flags.origin },
      process.env,
      openConsole(),
    );
  }
}
