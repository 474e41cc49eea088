import { BaseCommand, globalFlags } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';

export default class ContextUse extends BaseCommand {
  static override summary = 'Set the current context, which commands use by default.';
  static override examples = [
    'mesoctl context use lab',
    'mesoctl -c prod task list                            for one command only',
    'mesoctl context use --none                           switch back to the local master',
  ];
  static override helpExtras = {
    next: 'mesoctl context show --origin · mesoctl context test',
    exits: '3 no such context',
  };
  static override baseFlags = globalFlags;
  static override args = { context: Args.string({ description: 'context name' }) };
  static override flags = { none: Flags.boolean({ summary: 'unset the current context', default: false }) };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ContextUse);
    const { MesoError } = await import('../../base/error.js');
    const { openConsole } = await import('../../cli/shared/output/console.js');
    const { switchContext } = await import('../../cli/access/context/change-contexts.js');
    if ((args.context === undefined) !== flags.none)
      throw new MesoError('BAD_INPUT', 'specify either a context or --none', { suggestions: ['mesoctl context list'] });
    await switchContext(args.context, process.env, openConsole());
  }
}
