/**
 * Formats the results of a scale sweep (`--ladder`): a sizing table for masters, and the marginal cost of each kind of
 * object.
 */
import { formatBytes, formatCount, formatCountWithNoun, formatPercent } from '../../../base/text/format.js';
import type { MeasuredObjectKind, ScaleStepResult } from '../../../daemon/emulator/scale-step.js';
import { formatTable } from '../../shared/output/table.js';
import type { EmulationPlan } from './emulation-plan.js';
import {
  formatEventLoopAndGcPauses,
  formatMeasuredSeconds,
  leaderPausesToJson,
  roundSignificant,
  toRoundedSeconds,
} from './figures.js';

export type SweepStepJson = ReturnType<typeof sweepStepToJson>;

/** JSON output, specified by docs/schemas/emulate-ladder.json. */
export interface ScaleSweepJson {
  readonly masters: number;
  readonly secured: boolean;
  readonly rungs: readonly SweepStepJson[];
  /** Why the next size could not be measured. */
  readonly failure: string | null;
}

const KINDS: readonly MeasuredObjectKind[] = ['agent', 'task', 'update', 'framework', 'role'];
/** Relative variation of the background load between measurement intervals. */
const NOISE = 0.25;

export function sweepStepToJson(plan: EmulationPlan, { costs, heapBytes, memoryBytes, pauses }: ScaleStepResult) {
  const { agent, rest, task, update } = costs;
  const marginalCost = (kind: MeasuredObjectKind) => {
    const cost = costs[kind];
    // Scale factor for subtracting the idle load, mostly pings. Pings have not started while agents join.
    const rests = kind === 'agent' ? 0 : cost.ms / rest.ms;
    // No operation is free, so a cost within the background noise is reported as not measured.
    const each = (all: number, baseline = 0) =>
      all - baseline > NOISE * baseline ? roundSignificant((all - baseline) / cost.count) : null;
    return {
      cpu_seconds: each(cost.cpuSeconds, rests * rest.cpuSeconds),
      heap_bytes: each(cost.heapBytes) ?? 0,
      traffic_bytes: each(cost.trafficBytes, rests * rest.trafficBytes),
    };
  };
  return {
    agents: agent.count,
    agents_per_connection: plan.agents.perConnection,
    tasks: task.count,
    joining_seconds: toRoundedSeconds(agent.ms),
    launches_per_second: roundSignificant((1000 * task.count) / task.ms) ?? 0,
    updates_per_second: roundSignificant((1000 * update.count) / update.ms) ?? 0,
    cores_at_rest: roundSignificant((1000 * rest.cpuSeconds) / rest.ms) ?? 0,
    memory_bytes: memoryBytes,
    heap_bytes: heapBytes,
    longest_pause_seconds: leaderPausesToJson(pauses),
    one_more: Object.fromEntries(KINDS.map((kind) => [kind, marginalCost(kind)])) as Record<
      MeasuredObjectKind,
      ReturnType<typeof marginalCost>
    >,
  };
}

export function formatScaleSweep({ failure, masters, rungs, secured }: ScaleSweepJson): string {
  const tables = rungs.length === 0 ? [] : ['', ...sizeLines(rungs), '', ...costLines(rungs)];
  const title = formatCountWithNoun(masters, secured ? 'secured master' : 'master');
  return `${[title, ...tables, ...(failure === null ? [] : ['', failure])].join('\n')}\n`;
}

function sizeLines(rungs: readonly SweepStepJson[]): readonly string[] {
  const heads = [
    'AGENTS',
    'TASKS',
    'MEMORY',
    'HEAP',
    'CPU AT IDLE',
    'JOINING',
    'LAUNCHES/S',
    'UPDATES/S',
    'PAUSE',
    'GC PAUSE',
  ];
  const rows = rungs.map((step) => [
    ...[step.agents, step.tasks].map(formatCount),
    ...[step.memory_bytes, step.heap_bytes].map(formatBytes),
    formatPercent(step.cores_at_rest, 1),
    formatMeasuredSeconds(step.joining_seconds),
    ...[step.launches_per_second, step.updates_per_second].map(formatCount),
    ...formatEventLoopAndGcPauses(step.longest_pause_seconds),
  ]);
  return formatTable(heads.map(onTheRight), rows);
}

function costLines(rungs: readonly SweepStepJson[]): readonly string[] {
  const rows = KINDS.flatMap((kind) =>
    rungs.map(({ agents, one_more: { [kind]: cost } }) => [
      kind,
      formatCount(agents),
      cost.cpu_seconds === null ? '-' : `${formatCount(cost.cpu_seconds * 1e6)}us`,
      ...[cost.heap_bytes, cost.traffic_bytes].map((bytes) => (bytes === null ? '-' : formatBytes(Math.round(bytes)))),
    ]),
  );
  return formatTable(['COST PER', ...['AT AGENTS', 'CPU', 'HEAP', 'TRAFFIC'].map(onTheRight)], rows);
}

function onTheRight(head: string) {
  return { head, align: 'right' } as const;
}
