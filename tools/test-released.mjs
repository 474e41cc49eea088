// Runs the command tests of a released commit against this checkout's build. See USAGE, and test/README.md.
import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { sweep } from '../test/harness/process.mjs';
import { findRemedies } from './test/prerequisites.mjs';
import { RELEASED_TIER } from './test/released-config.mjs';
import { countResults } from './test/results.mjs';
import { runTiers } from './test/run-tiers.mjs';
import { formatCounts } from './test/summary.mjs';

const root = join(import.meta.dirname, '..');

const USAGE = `usage: npm run test:released -- COMMIT REPORT [PATH...]

  COMMIT   the released commit whose command tests run
  REPORT   the file to which the failures are written
  PATH     runs the files whose path contains this text`;

/** The parts of a checkout that make up the program. The tests find them relative to their own location. */
const PROGRAM = ['bin', 'dist', 'package.json', 'oclif.manifest.json'];

function exitWith(message) {
  console.error(message);
  process.exit(2);
}

/** Unpacks the release into `tree`, and replaces its program with a copy of this checkout's, which a rebuild cannot disturb. */
function prepareTree(tree, commit) {
  const archive = join(tree, 'release.tar');
  try {
    execFileSync('git', ['archive', `--output=${archive}`, commit], { cwd: root, stdio: 'pipe' });
  } catch (error) {
    exitWith(`Cannot read commit ${commit}: ${String(error.stderr).trim()}\n\n${USAGE}`);
  }
  execFileSync('tar', ['-xf', archive, '--exclude=bin/run.js', '--exclude=vitest.config.ts'], { cwd: tree });
  execFileSync(process.execPath, ['tools/build.mjs'], { cwd: root, stdio: 'inherit' });
  // A running command may replace files of the code cache during the copy.
  const options = { recursive: true, preserveTimestamps: true, filter: (path) => !path.endsWith('/.code-cache') };
  for (const name of PROGRAM) cpSync(join(root, name), join(tree, name), options);
  symlinkSync(join(root, 'node_modules'), join(tree, 'node_modules'));
  const config = JSON.stringify(join(root, 'tools/test/released-config.mjs'));
  writeFileSync(
    join(tree, 'vitest.config.mjs'),
    `import { releasedConfig } from ${config};\nexport default releasedConfig(${JSON.stringify(tree)});\n`,
  );
  // Some tests run commands as other users.
  chmodSync(tree, 0o755);
}

function formatFile(file) {
  const failures = file.tests
    .filter(({ state }) => state === 'failed')
    .map(({ name, detail }) => `## ${name}\n${detail}\n\n`);
  return `# ${file.path}: ${formatCounts(countResults([file]))}\n\n${failures.join('')}`;
}

const [commit, reportArgument, ...filters] = process.argv.slice(2);
if (reportArgument === undefined || commit.startsWith('-')) exitWith(USAGE);
const remedies = findRemedies(['root', 'iproute2']);
if (remedies.length > 0) exitWith(`Cannot run the tests of a release: ${remedies.join('; ')}`);

const report = resolve(reportArgument);
const tree = mkdtempSync(join(tmpdir(), 'mesoctl-released-'));
process.on('exit', () => rmSync(tree, { recursive: true, force: true }));
prepareTree(tree, commit);
delete process.env.NODE_EXTRA_CA_CERTS;
// The report grows with each file, so that it can be read during the run. Errors outside any file are known only at the end.
writeFileSync(report, '');
const { files, interruption } = await runTiers(tree, [RELEASED_TIER], {
  filters,
  onFile: (file) => appendFileSync(report, formatFile(file)),
});
writeFileSync(report, files.map(formatFile).join(''));
// A test that fails halfway leaves its commands running.
await sweep(tree);
const counts = countResults(files);
const hasPassed = counts.failed === 0 && counts.passed > 0 && interruption === undefined;
// Vitest can leave handles open.
process.stdout.write(`The failures are in ${report}.\n${formatCounts(counts)}\n`, () =>
  process.exit(hasPassed ? 0 : 1),
);
