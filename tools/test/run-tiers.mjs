// Runs tiers in one vitest instance, prints progress, and reruns the files of known flaky tests.
import { join } from 'node:path';
import { createVitest } from 'vitest/node';
import { startAdmissionServer } from './admission.mjs';
import { Collector } from './collector.mjs';
import { countResults, mergeRerun, shouldRerun } from './results.mjs';
import { excerpt, formatCounts } from './summary.mjs';

const PROGRESS_INTERVAL_MS = 15_000;
const EARLY_FAILURE_LINES = 16;
const SIGNALS = ['SIGINT', 'SIGTERM'];

/**
 * The first signal cancels the run, which lets the afterAll hooks of running files stop their daemons. Vitest's own
 * listeners would exit at once. The second signal exits without cleaning up.
 */
function cancelOnSignal(vitest, onSignal) {
  let isCancelled = false;
  for (const signal of SIGNALS) {
    process.removeAllListeners(signal);
    process.on(signal, () => {
      // npm forwards a Ctrl-C that the terminal has also delivered, so a signal that follows at once is the same one.
      if (isCancelled) process.exit(130);
      setTimeout(() => (isCancelled = true), 1000).unref();
      if (onSignal(signal)) void vitest.cancelCurrentRun('keyboard-input');
    });
  }
}

/**
 * `filters`: parts of file paths; empty selects all files. `pattern`: selects tests by name. `onFile`: receives each finished file's results.
 * `limitsLoad`: delays files while the machine is saturated. `flakyTests`: the tests that may pass in a rerun.
 * Resolves with the results of all files, and with the signal that interrupted the run, if any.
 */
export async function runTiers(
  root,
  tiers,
  { filters = [], pattern, isVerbose = false, showsNotes = false, limitsLoad = false, flakyTests = [], onFile },
) {
  const startedMs = performance.now();
  const collector = new Collector(root, {
    onFile,
    onTest(path, { name, state, detail }, seconds) {
      const note = state === 'failed' || detail === '' ? '' : `; ${detail}`;
      const isShown = state === 'failed' || (state === 'passed' && showsNotes && note !== '');
      if (isShown || (isVerbose && (state !== 'skipped' || pattern === undefined)))
        console.log(`${state}: ${path} > ${name} (${seconds.toFixed(1)} s${note})`);
      // A run that is ended at a time limit never prints its summary.
      if (state === 'failed') console.log(excerpt(detail, EARLY_FAILURE_LINES).join('\n'));
    },
  });
  const project = tiers.map(({ name }) => name);
  const options = { root, project, watch: false, testNamePattern: pattern, reporters: [collector] };
  const vitest = await createVitest('test', options);
  const admission = limitsLoad ? await startAdmissionServer() : undefined;
  vitest.provide('admissionSocket', admission?.socketPath);
  let interruption;
  cancelOnSignal(vitest, (signal) => {
    if (interruption !== undefined) return false;
    interruption = signal;
    console.log(`Interrupted by ${signal}: cleaning up. Send it again to exit at once.`);
    return true;
  });

  async function run(specifications) {
    const progress = setInterval(() => {
      const files = [...collector.files.values()];
      const seconds = ((performance.now() - startedMs) / 1000).toFixed(0).padStart(5);
      console.log(`${seconds} s  ${files.length}/${specifications.length} files: ${formatCounts(countResults(files))}`);
    }, PROGRESS_INTERVAL_MS);
    try {
      await vitest.runTestSpecifications(specifications);
      return collector.files;
    } finally {
      clearInterval(progress);
    }
  }

  try {
    await vitest.standalone();
    const specifications = await vitest.globTestSpecifications(filters);
    const results = specifications.length === 0 ? new Map() : await run(specifications);
    for (const [key, first] of results) {
      const { path, tier } = first;
      const specification = specifications.find(
        (one) => one.moduleId === join(root, path) && one.project.name === tier,
      );
      if (interruption !== undefined || specification === undefined || !shouldRerun(first, flakyTests)) continue;
      console.log(`Rerunning ${path} once.`);
      const rerun = await run([specification]);
      for (const [secondKey, second] of rerun)
        results.set(secondKey, secondKey === key ? mergeRerun(first, second) : second);
    }
    return { files: [...results.values()], interruption };
  } finally {
    admission?.close();
    await vitest.close();
  }
}
