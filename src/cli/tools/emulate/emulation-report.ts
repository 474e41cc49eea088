/** Formats the results of an emulation as JSON and as text. */
import { formatBytes, formatCount, formatCountWithNoun, formatPercent, formatRate } from '../../../base/text/format.js';
import { DurationHistogram, type Quantiles, type UnfinishedDurations } from '../../../daemon/emulator/durations.js';
import type { EmulationResult, EmulationSample, FailoverRecoveryTimes } from '../../../daemon/emulator/emulation.js';
import type { LeaderGcAndLoopPauses } from '../../../daemon/emulator/pauses.js';
import { formatTable } from '../../shared/output/table.js';
import type { EmulationPlan } from './emulation-plan.js';
import {
  formatEventLoopAndGcPauses,
  formatMeasuredSeconds,
  leaderPausesToJson,
  roundSignificant,
  toRoundedSeconds,
} from './figures.js';

type EmulationJson = ReturnType<typeof emulationToJson>;

/** Fraction of one core above which the emulator itself may have been the bottleneck. */
const BUSY = 0.85;
/** Fraction of agent capacity above which launches wait for tasks to finish. */
const FULL = 0.95;

function quantilesRecord({ longestMs, p50Ms, p99Ms }: Quantiles) {
  return { p50: toRoundedSeconds(p50Ms), p99: toRoundedSeconds(p99Ms), max: toRoundedSeconds(longestMs) };
}

function outstandingRecord({ count, longestMs }: UnfinishedDurations) {
  return { count, max_seconds: toRoundedSeconds(longestMs) };
}

function recoveryRecord(failovers: readonly FailoverRecoveryTimes[]) {
  const over = (what: 'agentsBackMs' | 'firstOfferMs' | 'frameworksBackMs') => {
    const durations = new DurationHistogram();
    for (const failover of failovers) if (failover[what] !== undefined) durations.add(failover[what]);
    return quantilesRecord(durations.quantiles());
  };
  return {
    first_offer: over('firstOfferMs'),
    frameworks_back: over('frameworksBackMs'),
    agents_back: over('agentsBackMs'),
  };
}

function phaseRecord(from: EmulationSample, to: EmulationSample, pauses: LeaderGcAndLoopPauses) {
  return {
    seconds: toRoundedSeconds(to.atMs - from.atMs) ?? 0,
    masters_cpu_seconds: roundSignificant(to.masters && to.masters.cpuSeconds - (from.masters?.cpuSeconds ?? 0)),
    master_memory_bytes: to.masters === undefined ? null : Math.max(...to.masters.memoryBytes),
    master_peak_bytes: to.masters?.peakBytes ?? null,
    emulator_cpu_seconds: roundSignificant(to.ownCpuSeconds - from.ownCpuSeconds) ?? 0,
    longest_pause_seconds: leaderPausesToJson(pauses),
  };
}

/** Returns the results as specified by docs/schemas/emulate.json. */
export function emulationToJson(plan: EmulationPlan, result: EmulationResult) {
  const { changes, elections, failovers, samples, pauses, probes, startingMs, tasks } = result;
  const [start, joined, end] = samples;
  const { drained, dropped, finished, launchTimes, lost, running, started, twice, unanswered } = tasks;
  const { slots, tasks: wanted } = plan.workload;
  const work = phaseRecord(joined, end, pauses.work);
  return {
    masters: plan.masters ?? null,
    secured: plan.isSecured,
    agents: joined.agents,
    agents_per_connection: plan.agents.perConnection,
    frameworks: plan.frameworks.count,
    joining: phaseRecord(start, joined, pauses.joining),
    work,
    tasks: {
      started,
      seconds: toRoundedSeconds(startingMs) ?? 0,
      per_second: roundSignificant(started && (1000 * started) / startingMs) ?? 0,
      lacked_room: running > FULL * slots && started !== wanted,
      running,
      finished,
      drained,
      dropped,
      lost,
      twice,
      unanswered: outstandingRecord(unanswered),
    },
    launch_seconds: quantilesRecord(launchTimes),
    probes:
      probes === undefined
        ? null
        : {
            count: probes.count,
            delay_seconds: quantilesRecord(probes.delays),
            overdue: outstandingRecord(probes.overdue),
            cluster_full: roundSignificant(probes.fullness),
          },
    changes: changes ?? null,
    failovers: failovers.map((failover) => ({
      running: failover.running,
      first_offer_seconds: toRoundedSeconds(failover.firstOfferMs),
      frameworks_back_seconds: toRoundedSeconds(failover.frameworksBackMs),
      agents_back_seconds: toRoundedSeconds(failover.agentsBackMs),
      cut_short_seconds: toRoundedSeconds(failover.cutShortMs),
      longest_pause_seconds: leaderPausesToJson(failover.pauses),
    })),
    unprovoked_elections: elections,
    recovery_seconds: recoveryRecord(failovers),
  };
}

/** Describes the cluster, such as `3 masters, 1,000 agents, 10 frameworks`. */
export function emulationTitle(record: EmulationJson): string {
  const { agents, agents_per_connection: sharing, frameworks, masters, secured } = record;
  return [
    ...(masters === null ? [] : [formatCountWithNoun(masters, secured ? 'secured master' : 'master')]),
    `${formatCountWithNoun(agents, 'agent')}${sharing === 1 ? '' : ` (${formatCount(sharing)} per connection)`}`,
    formatCountWithNoun(frameworks, 'framework'),
  ].join(', ');
}

export function formatEmulationReport(record: EmulationJson): string {
  const { joining, launch_seconds: launch, tasks, unprovoked_elections: elections, work } = record;
  const [loop, collector] = formatEventLoopAndGcPauses(work.longest_pause_seconds);
  const rate = `${formatRate(tasks.per_second)} per second${tasks.lacked_room ? ', limited by agent capacity' : ''}`;
  const outcomes = (['running', 'finished', 'drained', 'lost'] as const).filter(
    (outcome) => outcome !== 'drained' || tasks.drained > 0,
  );
  const rows = [
    ['agents joined', `in ${formatMeasuredSeconds(joining.seconds)}`],
    ['tasks started', `${formatCount(tasks.started)} in ${formatMeasuredSeconds(tasks.seconds)}: ${rate}`],
    ['ACCEPT to RUNNING', quantilesText(launch)],
    ...outstandingRows('launches pending', tasks.unanswered, launch),
    ['tasks at the end', outcomes.map((outcome) => `${formatCount(tasks[outcome])} ${outcome}`).join(', ')],
    ...(tasks.dropped === 0 ? [] : [['launches dropped', `${formatCount(tasks.dropped)}, retried`]]),
    ...(tasks.twice === 0 ? [] : [['ran twice', formatCount(tasks.twice)]]),
    ...probeRows(record),
    ...changeRows(record),
    ...(elections === 0 ? [] : [['leader changed', `${formatCountWithNoun(elections, 'time')} without a kill`]]),
    ['longest pause', `${loop} in the leader's event loop, ${collector} in its garbage collector`],
    ...costRows(record),
  ];
  const lines = [emulationTitle(record), '', ...rows.map(([name = '', value]) => `${name.padEnd(19)}${value}`)];
  return `${[...lines, ...failoverLines(record)].join('\n')}\n`;
}

function quantilesText({ max, p50, p99 }: EmulationJson['launch_seconds']): string {
  return `p50 ${formatMeasuredSeconds(p50)}, p99 ${formatMeasuredSeconds(p99)}, longest ${formatMeasuredSeconds(max)}`;
}

/**
 * Reports pending operations only if the oldest exceeds the measured maximum, so that the quantiles understate latency.
 * Some operations are in flight at the end of every run.
 */
function outstandingRows(
  name: string,
  { count, max_seconds: oldest }: ReturnType<typeof outstandingRecord>,
  { max }: EmulationJson['launch_seconds'],
): string[][] {
  if (oldest === null || oldest <= (max ?? 0)) return [];
  return [[name, `${formatCount(count)} at the end, the oldest for ${formatMeasuredSeconds(oldest)}`]];
}

function probeRows({ probes }: EmulationJson): string[][] {
  if (probes === null) return [];
  const { cluster_full: full, count, delay_seconds: delay, overdue } = probes;
  const where =
    full === null
      ? 'none ran: the warm-up (filling the cluster twice) did not finish'
      : `${formatCount(count)} in a cluster that was ${formatPercent(full, 1)} full`;
  return [
    ['probe delay', count === 0 ? where : `${quantilesText(delay)}: ${where}`],
    ...outstandingRows('probes overdue', overdue, delay),
  ];
}

function changeRows({ changes }: EmulationJson): string[][] {
  if (changes === null) return [];
  const { drains, quotas, reactivations, weights } = changes;
  const agents = `${formatCountWithNoun(drains, 'drain')}, ${formatCountWithNoun(reactivations, 'reactivation')}`;
  return [
    [
      'operator changes',
      `${agents}, ${formatCountWithNoun(quotas, 'quota')}, ${formatCountWithNoun(weights, 'weight')}`,
    ],
  ];
}

function costRows({ joining, tasks, work }: EmulationJson): string[][] {
  const isLimit = work.emulator_cpu_seconds > BUSY * work.seconds;
  const own = `${formatPercent(work.emulator_cpu_seconds, work.seconds)} of a core`;
  const emulator = ['emulator CPU', isLimit ? `${own}: possibly the bottleneck` : own];
  if (work.masters_cpu_seconds === null) return [emulator];
  const each =
    tasks.started === 0 ? '' : `, ${formatCount((1e6 * work.masters_cpu_seconds) / tasks.started)}us per task`;
  const [before, after, peak] = [joining.master_memory_bytes, work.master_memory_bytes, work.master_peak_bytes].map(
    (bytes) => formatBytes(bytes ?? 0),
  );
  return [
    ['master CPU', `${formatPercent(work.masters_cpu_seconds, work.seconds)} of a core${each}`],
    ['master memory', `${before} after agents joined, ${after} at the end, ${peak} peak`],
    emulator,
  ];
}

function failoverLines({ failovers, recovery_seconds: recovery }: EmulationJson): readonly string[] {
  if (failovers.length === 0) return [];
  const rows = failovers.map(({ cut_short_seconds: cut, ...one }, at) => [
    String(at + 1),
    formatCount(one.running),
    formatMeasuredSeconds(one.first_offer_seconds),
    ...[one.frameworks_back_seconds, one.agents_back_seconds].map((back) =>
      back === null ? `>${formatMeasuredSeconds(cut)}` : formatMeasuredSeconds(back),
    ),
    ...formatEventLoopAndGcPauses(one.longest_pause_seconds),
  ]);
  const quantiles = (['p50', 'p99'] as const).map((name) => [
    name,
    '',
    ...[recovery.first_offer, recovery.frameworks_back, recovery.agents_back].map((one) =>
      formatMeasuredSeconds(one[name]),
    ),
  ]);
  const head = ['KILL', 'TASKS', 'FIRST OFFER', 'FRAMEWORKS BACK', 'AGENTS BACK', 'PAUSE', 'GC PAUSE'];
  return ['', ...formatTable(head, rows.length === 1 ? rows : [...rows, ...quantiles])];
}
