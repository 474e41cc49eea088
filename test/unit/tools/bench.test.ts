/** No CI job runs the benchmarks, so this checks that they keep up with moves and renames in the sources. */
import { spawnSync } from 'node:child_process';
import { build } from 'esbuild';
import { describe, expect, it } from 'vitest';
import { BENCHMARKS } from '../../bench/benchmarks.mjs';
import { projectRoot } from '../../harness/process.mjs';

const NAMES = Object.keys(BENCHMARKS);

function bench(...args: string[]) {
  return spawnSync(process.execPath, ['tools/bench.mjs', ...args], { cwd: projectRoot, encoding: 'utf8' });
}

describe('the benchmarks', () => {
  it('import only files and names that exist', async () => {
    const { errors } = await build({
      absWorkingDir: projectRoot,
      // The pattern adds the programs that benchmarks start as subprocesses.
      entryPoints: [...NAMES.map((name) => `test/bench/${name}.ts`), 'test/bench/**/*.ts'],
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      packages: 'external',
      outdir: 'unused',
      write: false,
      logLevel: 'silent',
    });
    expect(errors).toEqual([]);
  }, 60_000);

  it('are listed if none is named', () => {
    const { status, stdout } = bench();
    expect(status).toBe(0);
    expect(stdout.match(/(?<=^ {2})\S+/gm)).toEqual(NAMES);
  });

  it('do not include support files', () => {
    expect(bench('report')).toMatchObject({ status: 2, stderr: expect.stringContaining('no benchmark has that name') });
  });
});
