import { spawnSync } from 'node:child_process';

/** Returns the first line of `program --version`. Throws if the program is missing. */
export function versionOf(program: string): string {
  const { error, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  if (error === undefined) return stdout.split('\n')[0] ?? '';
  throw new Error(
    `cannot run ${program} (${error.message}). To get it: micromamba create -p FOLDER -c conda-forge ${program}; ` +
      'then put FOLDER/bin in PATH',
  );
}
