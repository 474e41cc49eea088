/**
 * Implements `mesoctl emulate --ladder`: measures each cluster size on fresh masters, stops at the first failure, and
 * prints the results so far.
 */
import { MesoError } from '../../base/error.js';
import { systemClock } from '../../base/system/clock.js';
import { createLogger } from '../../base/system/logger.js';
import { formatCounted } from '../../base/text/format.js';
import { Rung, type Step } from '../../daemon/emulator/rung.js';
import { type EmulationPlan, planLadder } from './emulation-plan.js';
import { ladderText, type RungRecord, rungRecord } from './ladder-report.js';
import { type EmulateOptions, type Stage, startMasters } from './stage.js';

const DOING: Readonly<Record<Step, string>> = {
  agent: 'they join',
  task: 'tasks are launched',
  rest: 'at rest',
  update: 'tasks send updates',
  framework: 'more frameworks',
  role: 'more roles',
};

/** Resolves with the exit status. */
export async function runLadder(options: EmulateOptions, stage: Stage): Promise<number> {
  const rungs: RungRecord[] = [];
  let failure: string | null = null;
  for (const plan of planLadder(options, stage.openFiles, stage.random))
    try {
      rungs.push(await climb(plan, options, stage));
    } catch (error) {
      const isOfSize = error instanceof MesoError && error.code !== 'BAD_INPUT';
      if (isOfSize) failure = `With ${formatCounted(plan.agents.count, 'agent')}: ${error.message}`;
      else if (error instanceof MesoError || !stage.ending.signal.aborted || rungs.length === 0) throw error;
      break;
    }
  stage.progress.end();
  const record = { masters: options.masters ?? 1, secured: options.secured === true, rungs, failure };
  await stage.console.print(options.json ? `${JSON.stringify(record, null, 2)}\n` : ladderText(record));
  return failure === null ? 0 : 1;
}

async function climb(plan: EmulationPlan, options: EmulateOptions, stage: Stage): Promise<RungRecord> {
  const { ending, logLevel, progress, random } = stage;
  const logger = createLogger({ name: 'mesoctl-emulate', level: logLevel });
  const masters = await startMasters(options, ending);
  try {
    const result = await Rung.run({
      ...plan,
      agents: { ...plan.agents, logger, random },
      masters,
      restMs: plan.durationMs ?? 0,
      clock: systemClock,
      signal: ending.signal,
      onStep: (step) => progress.update(`${formatCounted(plan.agents.count, 'agent')}: ${DOING[step]}`),
    });
    return rungRecord(plan, result);
  } finally {
    await masters.stop();
  }
}
