/**
 * Implements `mesoctl emulate --ladder`: measures each cluster size on fresh masters, stops at the first failure, and
 * prints the results so far.
 */
import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { createLogger } from '../../../base/system/logger.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { type MeasurementPhase, ScaleStep } from '../../../daemon/emulator/scale-step.js';
import { type EmulationPlan, planScaleSweep } from './emulation-plan.js';
import { type EmulateOptions, type EmulationSetup, startMasters } from './emulation-setup.js';
import { formatScaleSweep, type SweepStepJson, sweepStepToJson } from './sweep-report.js';

const STEP_LABELS: Readonly<Record<MeasurementPhase, string>> = {
  agent: 'joining',
  task: 'launching tasks',
  rest: 'idle',
  update: 'sending status updates',
  framework: 'adding frameworks',
  role: 'adding roles',
};

/** Measures each cluster size of a scale sweep and returns the exit status. */
export async function runScaleSweep(options: EmulateOptions, setup: EmulationSetup): Promise<number> {
  const rungs: SweepStepJson[] = [];
  let failure: string | null = null;
  for (const plan of planScaleSweep(options, setup.openFiles, setup.random))
    try {
      rungs.push(await measureSize(plan, options, setup));
    } catch (error) {
      const isScaleFailure = error instanceof MesoError && error.code !== 'BAD_INPUT';
      if (isScaleFailure) failure = `With ${formatCountWithNoun(plan.agents.count, 'agent')}: ${error.message}`;
      else if (error instanceof MesoError || !setup.shutdown.signal.aborted || rungs.length === 0) throw error;
      break;
    }
  setup.progress.end();
  const record = { masters: options.masters ?? 1, secured: options.secured === true, rungs, failure };
  await setup.console.print(options.json ? `${JSON.stringify(record, null, 2)}\n` : formatScaleSweep(record));
  return failure === null ? 0 : 1;
}

async function measureSize(
  plan: EmulationPlan,
  options: EmulateOptions,
  setup: EmulationSetup,
): Promise<SweepStepJson> {
  const { shutdown, logLevel, progress, random } = setup;
  const logger = createLogger({ name: 'mesoctl-emulate', level: logLevel });
  const masters = await startMasters(options, shutdown);
  try {
    const result = await ScaleStep.run({
      ...plan,
      agents: { ...plan.agents, logger, random },
      masters,
      restMs: plan.durationMs ?? 0,
      clock: systemClock,
      signal: shutdown.signal,
      onStep: (step) => progress.update(`${formatCountWithNoun(plan.agents.count, 'agent')}: ${STEP_LABELS[step]}`),
    });
    return sweepStepToJson(plan, result);
  } finally {
    await masters.stop();
  }
}
