import { BaseCommand, globalFlags } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { HEADER_BAR_COLORS } from '../../client/contexts/contexts.js';

export default class ContextAdd extends BaseCommand {
  static override summary = 'Add a context: a local name and safety settings for a cluster.';
  static override description = [
    'Select a context with -c NAME, MESOCTL_CONTEXT or "context use"; --master and MESOCTL_MASTER bypass contexts.',
    'Manual edits to the file are preserved. Daemons, "agent join" and "dev" ignore contexts.',
  ].join('\n');
  static override examples = [
    'mesoctl context add lab --master m1:5050,m2:5050,m3:5050 --use',
    'mesoctl context add prod --master p1:5050,p2:5050 --ask-name --bar red',
    'mesoctl context add audit --master p1:5050 --readonly    the same cluster, read-only',
    'mesoctl context add prod --force --master p3:5050        update only the given settings',
  ];
  static override helpExtras = {
    next: 'mesoctl context use NAME · mesoctl context test NAME · mesoctl context list',
    exits: '6 name already exists',
    files: { '~/.config/mesoctl/config.yaml': 'saved contexts (respects XDG_CONFIG_HOME)' },
  };
  static override baseFlags = globalFlags;
  static override args = { name: Args.string({ description: 'context name', required: true }) };
  static override flags = {
    master: Flags.string({
      summary: 'master addresses; the leader is discovered automatically',
      helpValue: 'HOST:PORT,...',
    }),
    use: Flags.boolean({ summary: 'make this the current context', default: false }),
    readonly: Flags.boolean({ summary: 'reject commands that modify the cluster', allowNo: true }),
    'ask-name': Flags.boolean({
      summary: 'confirm by typing the context name instead of y, even to kill one task',
      allowNo: true,
    }),
    bar: Flags.option({
      summary: 'colour of the header line in top',
      options: [...HEADER_BAR_COLORS, 'none'] as const,
    })(),
    force: Flags.boolean({ summary: 'update an existing context', default: false }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ContextAdd);
    const { openConsole } = await import('../../cli/shared/output/console.js');
    const { addContext } = await import('../../cli/access/context/change-contexts.js');
    const { bar: color, force, master: masters, readonly, use } = flags;
    const options = {
      name: args.name,
      masters,
      force,
      use,
      readonly,
      requiresNameConfirmation: flags['ask-name'],
      color,
    };
    await addContext(options, process.env, openConsole());
  }
}
