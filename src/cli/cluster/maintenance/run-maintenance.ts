/** Validates the arguments of `maintenance schedule`, `start` and `stop` before running the command. */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { systemClock } from '../../../base/system/clock.js';
import { parseDurationFlag } from '../../shared/args/client-flags.js';
import { parseTimeExpression } from '../../shared/args/parse-time.js';
import { expandStdinReferences } from '../../shared/input/references.js';
import { findServicesSession } from '../../shared/sessions/services-session.js';
import { type SessionFlags, withSession } from '../../shared/sessions/session.js';
import { changeMaintenance, type MaintenanceChange } from './change-maintenance.js';

export interface MaintenanceFlags extends SessionFlags {
  readonly yes?: boolean | undefined;
  readonly confirm?: string | undefined;
  readonly 'no-input'?: boolean | undefined;
  readonly 'dry-run': boolean;
  readonly json: boolean;
}

export interface ScheduleFlags extends MaintenanceFlags {
  readonly start?: string | undefined;
  readonly duration?: string | undefined;
  readonly clear: boolean;
  readonly all: boolean;
}

export function runSchedule(words: readonly string[], flags: ScheduleFlags): Promise<number> {
  const change = parseScheduleFlags(flags, systemClock.now().unixMs);
  if (flags.all && (change.kind !== 'clear' || words.length > 0))
    throw new MesoError('BAD_INPUT', '--all requires --clear and accepts no machines', {
      suggestions: ['mesoctl maintenance schedule --clear --all'],
    });
  return run(words, change, flags, flags.all);
}

export function runMaintenanceStartOrStop(words: readonly string[], kind: 'start' | 'stop', flags: MaintenanceFlags) {
  return run(words, { kind }, flags, false);
}

/** Converts the flags of `maintenance schedule` into a change. Throws BAD_INPUT. */
export function parseScheduleFlags(
  { start, duration, clear }: Pick<ScheduleFlags, 'start' | 'duration' | 'clear'>,
  nowMs: number,
): MaintenanceChange {
  if (clear) {
    if (start === undefined && duration === undefined) return { kind: 'clear' };
    throw new MesoError('BAD_INPUT', '--clear cannot be used with --start or --duration');
  }
  if (start === undefined)
    throw new MesoError('BAD_INPUT', '--start is required', {
      suggestions: ['--start "in 2h" --duration 1h', '--clear to remove machines from the schedule'],
    });
  const startMs = parseTimeExpression(start, nowMs);
  if (isRejection(startMs)) throw new MesoError('BAD_INPUT', `--start: ${startMs.message}`);
  const durationMs = duration === undefined ? undefined : parseDurationFlag('--duration', duration);
  if (durationMs !== undefined && startMs + durationMs <= nowMs)
    throw new MesoError('BAD_INPUT', `--start ${start}: the maintenance window is entirely in the past`);
  return { kind: 'schedule', startMs, durationMs };
}

async function run(
  words: readonly string[],
  change: MaintenanceChange,
  flags: MaintenanceFlags,
  all: boolean,
): Promise<number> {
  const references = (await expandStdinReferences(words, process.stdin)).map(({ text }) => text);
  if (references.length === 0 && !all)
    throw new MesoError('BAD_INPUT', 'no machine specified: give hostnames, IP addresses or agent IDs', {
      suggestions: ['mesoctl agent list', 'mesoctl maintenance show'],
    });
  const { confirm, yes = false, json } = flags;
  const common = { noInput: flags['no-input'] ?? false, dryRun: flags['dry-run'] };
  const options = { references, change, all, confirm, yes, json, ...common };
  return withSession(flags, (session) => {
    const findScheduler = async () => (await findServicesSession(flags, session))?.services;
    return changeMaintenance({ ...options, findScheduler }, session);
  });
}
