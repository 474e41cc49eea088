import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, machineArgs, membershipFlags } from '../../cli/shared/args/client-flags.js';

export default class MaintenanceSchedule extends BaseCommand {
  static override summary = 'Schedule machine maintenance, or reschedule or cancel it.';
  static override description = [
    'Frameworks are notified in their offers and asked to vacate; no task is killed before "maintenance start".',
    "Other machines' windows are unchanged.",
  ].join('\n');
  static override examples = [
    'mesoctl maintenance schedule node-17 --start "sat 02:00" --duration 4h',
    'mesoctl maintenance schedule 10.0.0.17 S18 --start "in 2h"     no end time',
    'mesoctl maintenance schedule node-17 --clear',
    'mesoctl maintenance schedule --clear --all --dry-run',
  ];
  static override usage = 'AGENT... --start TIME [--duration DURATION] | AGENT... --clear';
  static override helpExtras = {
    next: 'mesoctl maintenance show · mesoctl maintenance start AGENT',
    exits: '2 invalid time · 3 no such machine, or ambiguous · 5 no leader · 6 it is down · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = machineArgs;
  static override flags = {
    start: Flags.string({
      summary: 'start time: now, in 2h, 14:00, sat 02:00, 2026-12-01 14:00; local unless a zone is given (Z, +01:00)',
      helpValue: 'TIME',
    }),
    duration: Flags.string({ summary: 'length of the window (default: until stopped)', helpValue: 'DURATION' }),
    clear: Flags.boolean({ summary: 'remove the machines from the schedule', default: false }),
    all: Flags.boolean({ summary: 'with --clear: all machines', default: false }),
    ...membershipFlags,
  };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(MaintenanceSchedule);
    const { runSchedule } = await import('../../cli/cluster/maintenance/run-maintenance.js');
    process.exitCode = await runSchedule(argv.map(String), flags);
  }
}
