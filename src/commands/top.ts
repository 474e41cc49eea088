import { BaseCommand, globalFlags } from '../cli/base-command.js';
import { runTop } from '../cli/inspect/top/run-top.js';
import { SCREEN_NAMES } from '../cli/inspect/top/settings.js';
import { Flags } from '../cli/oclif.js';
import { clusterFlags } from '../cli/shared/args/client-flags.js';

export default class Top extends BaseCommand {
  static override summary = 'Monitor and manage the cluster in a live terminal dashboard.';
  static override description = [
    'Keys: 1 to 8 screens, Enter open, / filter, s sort, l log, w why, e shell in a task, x kill, a actions of an',
    'app, job or agent, : go to, ? help, q quit. Kills and actions require confirmation. If the connection drops,',
    'top reports it and keeps the last data while reconnecting. If stdin or stdout is not a terminal, or CI is set,',
    'prints one plain snapshot, like --once.',
  ].join('\n');
  static override examples = [
    'mesoctl top                            open the live dashboard',
    'mesoctl top --screen tasks             start on the tasks screen',
    'mesoctl top --once                     one plain snapshot and exit',
    'mesoctl top --once | grep problem      the same, for a script',
    'mesoctl top --plain                    in sentences, for a screen reader',
    'mesoctl top --theme light              full colours on a light terminal',
    'mesoctl top --ascii                    draw bars with # = . instead of UTF-8',
    'mesoctl top --master m1:5050,m2:5050   monitor another cluster',
  ];
  static override helpExtras = {
    next: 'mesoctl task list · mesoctl agent list · mesoctl role list',
    exits: '5 no master reachable (--once) · 7 no complete response in time (--once) · 130 Ctrl-C',
  };
  static override baseFlags = { ...globalFlags, ...clusterFlags };
  static override flags = {
    once: Flags.boolean({ summary: 'print one plain snapshot and exit', exclusive: ['plain'] }),
    plain: Flags.boolean({
      summary: 'print sentences for screen readers (MESOCTL_ACCESSIBLE=1, INK_SCREEN_READER=true)',
    }),
    screen: Flags.option({ summary: 'initial screen', options: SCREEN_NAMES, default: 'overview' as const })(),
    theme: Flags.option({
      summary: "colours: the terminal's own 16, or true colours for a dark or light background",
      options: ['auto', 'dark', 'light', '16'] as const,
      default: 'auto' as const,
    })(),
    ascii: Flags.boolean({ summary: 'use only ASCII characters (default: based on the locale)' }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Top);
    process.exitCode = await runTop(flags);
  }
}
