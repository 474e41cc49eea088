/**
 * Formats the results of a scale sweep (`--ladder`): a sizing table for masters, and the marginal cost of each kind of
 * object.
 */
import { formatBytes, formatCount, formatCounted, formatPercent } from '../../base/text/format.js';
import type { Kind, RungResult } from '../../daemon/emulator/rung.js';
import { formatTable } from '../table.js';
import type { EmulationPlan } from './emulation-plan.js';
import { pauseSpans, pausesRecord, rounded, seconds, span } from './figures.js';

export type RungRecord = ReturnType<typeof rungRecord>;

/** JSON output, specified by docs/schemas/emulate-ladder.json. */
export interface LadderRecord {
  readonly masters: number;
  readonly secured: boolean;
  readonly rungs: readonly RungRecord[];
  /** Why the next size could not be measured. */
  readonly failure: string | null;
}

const KINDS: readonly Kind[] = ['agent', 'task', 'update', 'framework', 'role'];
/** Relative variation of the background load between measurement intervals. */
const NOISE = 0.25;

export function rungRecord(plan: EmulationPlan, { costs, heapBytes, memoryBytes, pauses }: RungResult) {
  const { agent, rest, task, update } = costs;
  const oneMore = (kind: Kind) => {
    const cost = costs[kind];
    // Scale factor for subtracting the idle load, mostly pings. Pings have not started while agents join.
    const rests = kind === 'agent' ? 0 : cost.ms / rest.ms;
    // No operation is free, so a cost within the background noise is reported as not measured.
    const each = (all: number, anyway = 0) =>
      all - anyway > NOISE * anyway ? rounded((all - anyway) / cost.count) : null;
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
    joining_seconds: seconds(agent.ms),
    launches_per_second: rounded((1000 * task.count) / task.ms) ?? 0,
    updates_per_second: rounded((1000 * update.count) / update.ms) ?? 0,
    cores_at_rest: rounded((1000 * rest.cpuSeconds) / rest.ms) ?? 0,
    memory_bytes: memoryBytes,
    heap_bytes: heapBytes,
    longest_pause_seconds: pausesRecord(pauses),
    one_more: Object.fromEntries(KINDS.map((kind) => [kind, oneMore(kind)])) as Record<
      Kind,
      ReturnType<typeof oneMore>
    >,
  };
}

export function ladderText({ failure, masters, rungs, secured }: LadderRecord): string {
  const tables = rungs.length === 0 ? [] : ['', ...sizeLines(rungs), '', ...costLines(rungs)];
  const title = formatCounted(masters, secured ? 'secured master' : 'master');
  return `${[title, ...tables, ...(failure === null ? [] : ['', failure])].join('\n')}\n`;
}

function sizeLines(rungs: readonly RungRecord[]): readonly string[] {
  const heads = [
    'AGENTS',
    'TASKS',
    'MEMORY',
    'HEAP',
    'CPU AT REST',
    'JOIN IN',
    'LAUNCHES/S',
    'UPDATES/S',
    'PAUSE',
    'COLLECTOR',
  ];
  const rows = rungs.map((rung) => [
    ...[rung.agents, rung.tasks].map(formatCount),
    ...[rung.memory_bytes, rung.heap_bytes].map(formatBytes),
    formatPercent(rung.cores_at_rest, 1),
    span(rung.joining_seconds),
    ...[rung.launches_per_second, rung.updates_per_second].map(formatCount),
    ...pauseSpans(rung.longest_pause_seconds),
  ]);
  return formatTable(heads.map(onTheRight), rows);
}

function costLines(rungs: readonly RungRecord[]): readonly string[] {
  const rows = KINDS.flatMap((kind) =>
    rungs.map(({ agents, one_more: { [kind]: cost } }) => [
      kind,
      formatCount(agents),
      cost.cpu_seconds === null ? '-' : `${formatCount(cost.cpu_seconds * 1e6)}us`,
      ...[cost.heap_bytes, cost.traffic_bytes].map((bytes) => (bytes === null ? '-' : formatBytes(Math.round(bytes)))),
    ]),
  );
  return formatTable(['ONE MORE', ...['AT AGENTS', 'CPU', 'HEAP', 'TRAFFIC'].map(onTheRight)], rows);
}

function onTheRight(head: string) {
  return { head, align: 'right' } as const;
}
