import { BaseCommand } from '../../cli/base-command.js';
import { jsonFlag, queryFlags } from '../../cli/client-flags.js';
import { Args, Flags } from '../../cli/oclif.js';

/** Checks whether an Apache Mesos cluster can migrate to mesoctl. */
export default class MigrateCheck extends BaseCommand {
  static override summary = 'Say what of a running Apache Mesos cluster would work here, and how to start it.';
  static override description = [
    'Reads its documents and the flags of its agents, and changes nothing. Tells for each framework what it uses and what',
    'of that works, for each flag what does the same, and prints the command lines for masters and agents. Name all masters',
    'for the line of each. A cluster that cannot be reached from here is checked by what its master says: save /state,',
    '/flags and /slaves in a directory, and flags of agents in its "agents", by host name.',
  ].join('\n');
  static override examples = [
    'mesoctl migrate check http://old-master:5050',
    'mesoctl migrate check m1:5050,m2:5050,m3:5050           with a line for each master',
    "curl -fO 'http://old-master:5050/{state,flags,slaves}'  where mesoctl cannot go, then",
    'mesoctl migrate check .',
    "mesoctl migrate check old-master:5050 --json | jq '.frameworks[] | select(.works | not).name'",
  ];
  static override helpExtras = {
    next: 'mesoctl master start · mesoctl agent join HOST:PORT · mesoctl doctor',
    exits:
      '0 all of it works here · 4 that master wants to know who asks · 5 no master · 6 something does not work here',
  };
  static override args = {
    source: Args.string({ description: 'a master of Mesos, HOST:PORT, or a directory of documents', required: true }),
  };
  static override flags = {
    output: Flags.option({
      char: 'o',
      options: ['table', 'json', 'yaml'] as const,
      summary: 'form of the output (default table); --json is -o json',
    })(),
    ...jsonFlag,
    timeout: Flags.string({
      summary: 'how long to wait for the end of it',
      helpValue: 'DURATION',
      default: '5mins',
      helpGroup: 'GLOBAL',
    }),
    quiet: queryFlags.quiet,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MigrateCheck);
    const { runMigrateCheck } = await import('../../cli/migrate/run-migrate-check.js');
    process.exitCode = await runMigrateCheck(args.source, flags);
  }
}
