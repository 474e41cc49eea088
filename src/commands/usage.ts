import { BaseCommand } from '../cli/base-command.js';
import { Flags } from '../cli/oclif.js';
import { clientFlagsWithTimeout } from '../cli/shared/args/client-flags.js';

export default class Usage extends BaseCommand {
  static override summary = 'Report resource usage: the CPU, memory and GPU hours of teams, accounts and workloads.';
  static override description = [
    'The HOURS columns are what tasks were allocated. The USED columns are what they consumed, in the same unit.',
    'Totals are kept for 400 days, by whole days in UTC. A team is a top-level role, and a workload an app or job.',
  ].join('\n');
  static override examples = [
    'mesoctl usage',
    'mesoctl usage --role lab --by account,workload --since 7d',
    'mesoctl usage --by team,project --since 2026-01-01 --until 2026-03-31 -o csv',
  ];
  static override helpExtras = {
    next: 'mesoctl app list · mesoctl job show JOB · mesoctl quota list',
    exits: '0 even if nothing was used · 5 no leader · 6 the masters are too old',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    by: Flags.string({
      summary: 'group by team, role, account, project, workload or day',
      helpValue: 'NAME,...',
      default: 'role',
    }),
    since: Flags.string({
      summary: 'first day, or a number of days that include today',
      helpValue: 'DAY|DUR',
      default: '30d',
    }),
    until: Flags.string({ summary: 'last day, such as 2026-03-31; today by default', helpValue: 'DAY' }),
    role: Flags.string({ summary: 'include only this team or role, with the roles below it', helpValue: 'ROLE' }),
    output: Flags.option({ char: 'o', options: ['table', 'csv', 'json', 'yaml'] as const, summary: 'output format' })(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Usage);
    const { withSession } = await import('../cli/shared/sessions/session.js');
    const { parseUsageFlags, printUsage } = await import('../cli/cluster/quota/print-usage.js');
    const request = parseUsageFlags(flags, Date.now());
    await withSession(flags, (session) => printUsage(request, session));
  }
}
