// The steps of .ci/run that need the table of tiers or the results of tests.
//
//   tiers JOB               prints the system tiers of a job
//   packages JOB            prints the Debian packages that these tiers lack
//   summary FAILED JSON...  prints one summary of all test runs; FAILED names the stages that failed, one per line
//   costs JSON...           updates test/costs.json with these results
import { existsSync, readFileSync } from 'node:fs';
import { JOBS, SYSTEM_TIERS } from '../test/tiers.mjs';
import { recordCosts } from './test/costs.mjs';
import { findMissingPackages } from './test/prerequisites.mjs';
import { countResults } from './test/results.mjs';
import { formatSummary } from './test/summary.mjs';

function readResults(reports) {
  return reports.flatMap((path) => JSON.parse(readFileSync(path, 'utf8')));
}

function needsOf(job) {
  return SYSTEM_TIERS.filter(({ name }) => JOBS[job].includes(name)).flatMap(({ needs = [] }) => needs);
}

/** If no test has failed, failed stages count as tests, so that a failure of the build or the linter shows in the last line. */
function summarize(failedStages, reports) {
  const files = readResults(reports.filter((path) => existsSync(path)));
  const tests = failedStages.map((name) => ({ name, state: 'failed', detail: 'See the output of this stage above.' }));
  if (tests.length > 0 && countResults(files).failed === 0)
    files.push({ tier: 'stages', path: '.ci/run', seconds: 0, cpuSeconds: 0, tests });
  return formatSummary(files).join('\n');
}

const [step, ...args] = process.argv.slice(2);
if (step === 'tiers') console.log(JOBS[args[0]].join(' '));
else if (step === 'packages') console.log(findMissingPackages(needsOf(args[0])).join(' '));
else if (step === 'summary') console.log(summarize(args[0].split('\n').filter(Boolean), args.slice(1)));
else if (step === 'costs') recordCosts(readResults(args));
else throw new Error(`Unknown step "${step}". The steps are tiers, packages, summary and costs.`);
