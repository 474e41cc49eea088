import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, jsonFlag } from '../../cli/shared/args/client-flags.js';

export default class MigrateCheck extends BaseCommand {
  static override summary = 'Check a running Apache Mesos cluster for compatibility, and show how to migrate.';
  static override description = [
    "Reads the cluster's state and agent flags without changing anything. Reports the features each framework uses",
    'and whether they are supported, the equivalent of each flag, and command lines for masters and agents. List',
    "all masters to get a command line for each. To check offline, save the master's /state, /flags and /slaves in",
    'a directory, and agent flags by hostname in its "agents" subdirectory.',
  ].join('\n');
  static override examples = [
    'mesoctl migrate check http://old-master:5050',
    'mesoctl migrate check m1:5050,m2:5050,m3:5050           print a command line for each master',
    "curl -fO 'http://old-master:5050/{state,flags,slaves}'  save the state for an offline check",
    'mesoctl migrate check .',
    "mesoctl migrate check old-master:5050 --json | jq '.frameworks[] | select(.works | not).name'",
  ];
  static override helpExtras = {
    next: 'mesoctl master start · mesoctl agent join HOST:PORT · mesoctl doctor',
    exits: '0 fully compatible · 4 authentication required · 5 no master · 6 incompatibilities found',
  };
  static override args = {
    source: Args.string({ description: 'Mesos master (HOST:PORT), or a directory of saved responses', required: true }),
  };
  static override flags = {
    output: Flags.option({
      char: 'o',
      options: ['table', 'json', 'yaml'] as const,
      summary: 'output format (default table); --json is -o json',
    })(),
    ...jsonFlag,
    timeout: Flags.string({
      summary: 'stop waiting for the check after this time',
      helpValue: 'DURATION',
      default: '5mins',
      helpGroup: 'GLOBAL',
    }),
    quiet: clientFlagsWithTimeout.quiet,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MigrateCheck);
    const { runMigrateCheck } = await import('../../cli/tools/migrate/run-migrate-check.js');
    process.exitCode = await runMigrateCheck(args.source, flags);
  }
}
