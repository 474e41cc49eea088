/**
 * Implements `mesoctl simulate`: reads the scenario, runs it and prints the results. It runs in time slices, so that it
 * can show progress and be interrupted. Wall-clock time affects only the slicing, never the results.
 */

import { writeFile } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isJsonObject } from '../../../base/json-object.js';
import {
  compareWithPartitions,
  partitionScenarios,
  type SharedVsPartitionedResult,
} from '../../../simulator/partitions.js';
import type { ClaimLevelResult, SimulationResult } from '../../../simulator/result.js';
import { CLAIM_LEVELS, type Scenario } from '../../../simulator/scenario.js';
import { Simulation } from '../../../simulator/simulation.js';
import type { Console } from '../../shared/output/console.js';
import { Progress } from '../../shared/output/progress.js';
import { isUtf8Locale } from '../../shared/output/utf8.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import type { BuiltScenario } from './build-scenario.js';
import { GENERATOR_FLAG_NAMES, type GeneratorFlags, generateScenario } from './generated-scenario.js';
import { mergeLiveCluster, readLiveCluster } from './live-cluster.js';
import { loadScenario, type RawScenario, readScenarioFile } from './read-scenario.js';
import type { ScenarioIssue } from './scenario-error.js';
import { causesIssue, setFields } from './set-field.js';
import { simulationToJson } from './simulation-record.js';
import { formatSimulation } from './simulation-text.js';

export interface SimulateOptions extends GeneratorFlags {
  readonly file?: string | undefined;
  readonly seed?: number | undefined;
  readonly duration?: string | undefined;
  readonly set?: readonly string[] | undefined;
  readonly csv?: string | undefined;
  readonly json: boolean;
}

export interface SimulateDeps {
  readonly console: Console;
  readonly nowMs: () => number;
  readonly env: NodeJS.ProcessEnv;
  /** Session with the cluster whose agents are simulated. Undefined if the scenario defines its own. */
  readonly session: Pick<ClusterSession, 'client' | 'timeoutMs'> | undefined;
}

/** Line width when stdout is not a terminal. */
const PIPE_WIDTH = 120;
const AGENT_FLAGS = ['agents', 'agent-resources'] as const;
/** How long to simulate before yielding to the event loop. */
const SLICE_MS = 100;
const SLICES = 2000;

export async function runSimulate(options: SimulateOptions, deps: SimulateDeps): Promise<void> {
  const built = await readScenario(options, deps);
  const result = await simulateSliced(built.scenario, deps);
  const comparison = await comparePartitions(built, result, deps);
  const claims = await compareClaims(built, result, deps);
  if (options.csv !== undefined) await writeCsv(options.csv, result);
  const { console, env } = deps;
  if (options.json) {
    await console.print(`${JSON.stringify(simulationToJson(result, comparison, claims), null, 2)}\n`);
    return;
  }
  const width = console.columns ?? PIPE_WIDTH;
  const text = { width, unicode: isUtf8Locale(env), description: built.description };
  await console.print(formatSimulation(result, comparison, claims, text));
  if (options.csv !== undefined) console.printMessage(`Wrote the time series to ${options.csv}.`);
}

async function readScenario(options: SimulateOptions, { session }: SimulateDeps): Promise<BuiltScenario> {
  const own = AGENT_FLAGS.find((flag) => options[flag] !== undefined);
  if (session !== undefined && own !== undefined)
    throw new MesoError('BAD_INPUT', `--${own} cannot be used with --master, which supplies the agents`, {
      suggestions: ['remove one of the two flags'],
    });
  const raw = await rawScenario(options);
  const top = {
    ...(options.seed === undefined ? {} : { seed: options.seed }),
    ...(options.duration === undefined ? {} : { duration: options.duration }),
  };
  const withFlags = isJsonObject(raw.document) ? { ...raw.document, ...top } : raw.document;
  const changed = setFields(withFlags, options.set ?? []);
  const document = session === undefined ? changed : mergeLiveCluster(changed, await readLiveCluster(session));
  const flagOf = (issue: ScenarioIssue) => {
    const [key = ''] = issue.path;
    const assignment = options.set?.findLast((one) => causesIssue(one, issue));
    if (assignment !== undefined) return `--set ${assignment}`;
    return Object.hasOwn(top, key) ? `--${key}` : raw.source.flagOf?.(issue);
  };
  return loadScenario({ ...raw, document, source: { ...raw.source, flagOf } });
}

async function rawScenario(options: SimulateOptions): Promise<RawScenario> {
  if (options.file === undefined) return generateScenario(options);
  const given = GENERATOR_FLAG_NAMES.find((flag) => options[flag] !== undefined);
  if (given !== undefined)
    throw new MesoError('BAD_INPUT', `--${given} cannot be used with the scenario file ${options.file}`, {
      suggestions: ['--set agents.0.count=200'],
    });
  return readScenarioFile(options.file);
}

async function simulateSliced(scenario: Scenario, { console, nowMs }: SimulateDeps): Promise<SimulationResult> {
  const simulation = new Simulation(scenario);
  const progress = new Progress(console, `Simulating ${scenario.name}`, nowMs);
  try {
    let sliceEndsMs = nowMs() + SLICE_MS;
    for (let slice = 1; slice <= SLICES; slice++) {
      simulation.advance((slice / SLICES) * scenario.durationMs);
      if (nowMs() < sliceEndsMs) continue;
      progress.update(`Simulating ${scenario.name}: ${Math.floor((100 * slice) / SLICES)}%`);
      await setImmediate();
      sliceEndsMs = nowMs() + SLICE_MS;
    }
    return simulation.result();
  } finally {
    progress.end();
  }
}

async function comparePartitions(
  { scenario, partitions }: BuiltScenario,
  shared: SimulationResult,
  deps: SimulateDeps,
): Promise<SharedVsPartitionedResult | undefined> {
  if (partitions.length === 0) return undefined;
  const parts: SimulationResult[] = [];
  for (const part of partitionScenarios(scenario, partitions)) parts.push(await simulateSliced(part, deps));
  return compareWithPartitions(shared, parts);
}

async function compareClaims(
  { scenario, comparesClaims }: BuiltScenario,
  own: SimulationResult,
  deps: SimulateDeps,
): Promise<readonly ClaimLevelResult[]> {
  const results: ClaimLevelResult[] = [];
  for (const level of comparesClaims ? CLAIM_LEVELS : []) {
    const variant = {
      ...scenario,
      name: `${scenario.name} (claims: ${level})`,
      policies: { ...scenario.policies, claims: level },
    };
    results.push({ level, result: level === scenario.policies.claims ? own : await simulateSliced(variant, deps) });
  }
  return results;
}

async function writeCsv(path: string, result: SimulationResult): Promise<void> {
  try {
    await writeFile(path, formatSimulationCsv(result));
  } catch (error) {
    throw new MesoError('BAD_INPUT', `cannot write ${path}: ${getErrorMessage(error)}`, { cause: error });
  }
}

/**
 * Formats a simulation's time series as CSV (RFC 4180), with one row per sample time and one column per resource and
 * framework.
 */
function formatSimulationCsv({ timesMs, resources, frameworks, fairness }: SimulationResult): string {
  const columns: readonly (readonly [name: string, series: readonly number[]])[] = [
    ['time_seconds', timesMs.map((ms) => ms / 1000)],
    ...resources.map(({ name, series }) => [`used_${name}`, series] as const),
    ['fairness_error', fairness.series],
    ...frameworks.map(({ name, shares }) => [`share_${name}`, shares] as const),
    ...frameworks.map(({ name, idealShares }) => [`ideal_share_${name}`, idealShares] as const),
  ];
  const head = columns.map(([name]) => name).join(',');
  const lines = timesMs.map((_, row) => columns.map(([, series]) => Number((series[row] ?? 0).toFixed(6))).join(','));
  return [head, ...lines, ''].join('\n');
}
