/**
 * Implements `mesoctl emulate`: connects to or starts the masters, runs until finished or interrupted, and prints the
 * results.
 */

import { MesoError } from '../../../base/error.js';
import { seededRandom } from '../../../base/random.js';
import { isRejection } from '../../../base/rejection.js';
import { systemClock } from '../../../base/system/clock.js';
import { findOpenFileLimit } from '../../../base/system/open-files.js';
import { systemRandom } from '../../../base/system/random.js';
import { setV8Flag } from '../../../base/system/v8-flags.js';
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { Emulation, type EmulationSample } from '../../../daemon/emulator/emulation.js';
import type { TargetMasters } from '../../../daemon/emulator/masters.js';
import { onTerminationSignal } from '../../../daemon/lifecycle/signals.js';
import { formatAddress, parseAddresses } from '../../../net/address.js';
import { openConsole } from '../../shared/output/console.js';
import { Progress } from '../../shared/output/progress.js';
import { planEmulation } from './emulation-plan.js';
import { emulationTitle, emulationToJson, formatEmulationReport } from './emulation-report.js';
import { type EmulateOptions, type EmulationSetup, startMasters } from './emulation-setup.js';
import { runScaleSweep } from './run-sweep.js';
import { TimeSeriesWriter } from './series.js';

const DEFAULT_OPEN_FILES = 1024;

/** Runs a single emulation or a scale sweep and returns the exit status. */
export async function runEmulate(options: EmulateOptions): Promise<number> {
  // Keeps short-lived messages out of the old generation, as in a master (src/base/system/gc-tuning.ts).
  setV8Flag('--no-allocation-site-pretenuring');
  const console = openConsole({ quiet: options.quiet });
  const shutdown = new AbortController();
  const setup: EmulationSetup = {
    console,
    progress: new Progress(console, 'Waiting for a leader', () => systemClock.now().unixMs),
    logLevel: options.debug ? 'debug' : 'silent',
    random: seededRandom(Math.floor(systemRandom.next() * 2 ** 32)),
    openFiles: findOpenFileLimit() ?? DEFAULT_OPEN_FILES,
    shutdown,
  };
  const end = () => shutdown.abort();
  const removeHandlers = onTerminationSignal(end);
  // The terminal may disconnect during a long run.
  process.on('SIGHUP', end);
  try {
    return await (options.ladder === undefined ? runOne : runScaleSweep)(options, setup);
  } catch (error) {
    // The run was interrupted before it had any results.
    if (shutdown.signal.aborted && error === shutdown.signal.reason && !(error instanceof MesoError)) return 130;
    throw error;
  } finally {
    setup.progress.end();
    removeHandlers();
    process.off('SIGHUP', end);
  }
}

async function runOne(options: EmulateOptions, setup: EmulationSetup): Promise<number> {
  const { console, shutdown, logLevel, openFiles, progress, random } = setup;
  const plan = planEmulation(options, openFiles, random);
  const series = new TimeSeriesWriter(options, plan.masters ?? 0);
  const onSample = (moment: EmulationSample) => {
    const { agents, running, started } = moment;
    progress.update(
      `${formatCountWithNoun(agents, 'agent')}, ${formatCountWithNoun(started, 'task')} started, ${formatCount(running)} running`,
    );
    try {
      series.add(moment);
    } catch (error) {
      shutdown.abort(error);
    }
  };
  const own = options.master === undefined ? await startMasters(options, shutdown) : undefined;
  try {
    const masters = own ?? (await checkEmpty(options.master ?? ''));
    if (!plan.isSecured)
      console.hint(`To monitor the cluster: ${sh`mesoctl top --master ${masters.addresses.join(',')}`}`);
    const agents = { ...plan.agents, logLevel, random };
    const result = await Emulation.run({
      ...plan,
      agents,
      masters,
      clock: systemClock,
      signal: shutdown.signal,
      onSample,
    });
    progress.end();
    const record = emulationToJson(plan, result);
    await console.print(options.json ? `${JSON.stringify(record, null, 2)}\n` : formatEmulationReport(record));
    series.drawChart(emulationTitle(record));
    return record.tasks.lost + record.tasks.twice === 0 ? 0 : 1;
  } finally {
    await own?.stop();
  }
}

/** Refuses a cluster that has agents, because real tasks could land on emulated agents that never run them. */
async function checkEmpty(given: string): Promise<TargetMasters> {
  const masters = parseAddresses(given);
  if (isRejection(masters)) throw new MesoError('BAD_INPUT', `--master: ${masters.message}`);
  const client = new OperatorClient({ masters });
  try {
    const { agents = [], recovered_agents = [] } = (await client.call({ type: 'GET_AGENTS' })).get_agents ?? {};
    const count = agents.length + recovered_agents.length;
    if (count === 0) return { addresses: masters.map(formatAddress) };
    throw new MesoError(
      'REFUSED',
      `that cluster already has ${formatCountWithNoun(count, 'agent')}: emulated agents would receive real tasks`,
      {
        suggestions: ['use a dedicated master', 'omit --master'],
      },
    );
  } finally {
    client.close();
  }
}
