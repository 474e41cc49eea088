// The results of a test run as plain data, and the rules for rerunning failed tests.

/** The tier of an unhandled error that cannot be traced to a test file. */
export const NO_TIER = '(none)';

/**
 * @typedef {object} TestResult
 * @property {string} name
 * @property {'passed' | 'failed' | 'skipped' | 'flaky'} state
 * @property {string} detail The error of a failed or flaky test, the reason for a skip, or the notes of a passed test.
 *
 * @typedef {object} FileResult
 * @property {string} tier
 * @property {string} path Relative to the project root.
 * @property {number} seconds
 * @property {number} cpuSeconds CPU time of the worker and of the child processes that it waited for.
 * @property {TestResult[]} tests An error outside any test, in a hook or an import, counts as one failed test.
 */

/**
 * A file is rerun only if `flakyTests` (test/flaky-tests.mjs) names each of its failed tests. The whole file is rerun, in a
 * new worker, because the tests of a file share clusters.
 */
export function shouldRerun({ path, tests }, flakyTests) {
  const failures = tests.filter(({ state }) => state === 'failed');
  const isListed = ({ name }) => flakyTests.some((flaky) => flaky.path === path && flaky.name === name);
  return failures.length > 0 && failures.every(isListed);
}

/** Returns the result of a file that ran twice. The second run decides, and tests that failed only in the first are flaky. */
export function mergeRerun(first, second) {
  const tests = [...second.tests];
  for (const failure of first.tests.filter(({ state }) => state === 'failed')) {
    const at = tests.findIndex(({ name, state }) => name === failure.name && state !== 'flaky');
    if (tests[at]?.state === 'passed') tests[at] = { ...failure, state: 'flaky' };
    // A test that was skipped in the second run, or did not run at all, has never passed.
    else if (tests[at]?.state === 'skipped') tests[at] = failure;
    else if (at < 0) tests.push(failure);
  }
  return {
    ...second,
    seconds: first.seconds + second.seconds,
    cpuSeconds: first.cpuSeconds + second.cpuSeconds,
    tests,
  };
}

/** Flaky tests count as passed, and are counted separately as well. */
export function countResults(files) {
  const counts = { passed: 0, failed: 0, skipped: 0, flaky: 0 };
  for (const { tests } of files) for (const { state } of tests) counts[state] += 1;
  return { ...counts, passed: counts.passed + counts.flaky };
}
