import { BaseCommand, globalFlags } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { BAR_COLORS } from '../../views/tui/ui.js';

/** Saves a cluster as a named context. */
export default class ContextAdd extends BaseCommand {
  static override summary = 'Give a cluster a name for commands typed here, with what guards it.';
  static override description = [
    'Commands take it by -c NAME, by MESOCTL_CONTEXT, or by "context use"; --master and MESOCTL_MASTER do without. The',
    'file may be written by hand as well: what others wrote there stays. Daemons, "agent join" and "dev" know no contexts.',
  ].join('\n');
  static override examples = [
    'mesoctl context add lab --master m1:5050,m2:5050,m3:5050 --use',
    'mesoctl context add prod --master p1:5050,p2:5050 --ask-name --bar red',
    'mesoctl context add audit --master p1:5050 --readonly    the same cluster, only to look at',
    'mesoctl context add prod --force --master p3:5050        change it; what is not named stays',
  ];
  static override helpExtras = {
    next: 'mesoctl context use NAME · mesoctl context test NAME · mesoctl context list',
    exits: '6 there is one of that name',
    files: { '~/.config/mesoctl/config.yaml': 'the contexts (XDG_CONFIG_HOME counts)' },
  };
  static override baseFlags = globalFlags;
  static override args = { name: Args.string({ description: 'what you call the cluster', required: true }) };
  static override flags = {
    master: Flags.string({ summary: 'its masters; the leader is found', helpValue: 'HOST:PORT,...' }),
    use: Flags.boolean({ summary: 'use it from now on', default: false }),
    readonly: Flags.boolean({ summary: 'refuse commands that change something', allowNo: true }),
    'ask-name': Flags.boolean({ summary: 'questions take its name, not y; one kill asks as well', allowNo: true }),
    bar: Flags.option({ summary: 'colour of the first line of top', options: [...BAR_COLORS, 'none'] as const })(),
    force: Flags.boolean({ summary: 'change one that is there', default: false }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ContextAdd);
    const { openConsole } = await import('../../cli/console.js');
    const { addContext } = await import('../../cli/context/change-contexts.js');
    const { bar: color, force, master: masters, readonly, use } = flags;
    const options = { name: args.name, masters, force, use, readonly, askName: flags['ask-name'], color };
    await addContext(options, process.env, openConsole());
  }
}
