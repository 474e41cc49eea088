// The order of test files. Long files start first, so that no worker is left alone with one at the end of the run.
import { join, relative } from 'node:path';
import { BaseSequencer } from 'vitest/node';
import { TIERS } from '../../test/tiers.mjs';
import { COSTS } from './costs.mjs';

const root = join(import.meta.dirname, '../..');
const LONG_FILE_SECONDS = 60;

/** Returns the recorded duration of the file at an absolute path, or 0 if it is trivial or new. */
export function recordedSeconds(path) {
  return COSTS[relative(root, path)]?.[0] ?? 0;
}

export class TierSequencer extends BaseSequencer {
  /** The other files stay grouped by tier, because vitest reuses a worker only for consecutive files of one project. */
  async sort(files) {
    const keyed = files.map((file) => {
      const seconds = recordedSeconds(file.moduleId);
      const group = seconds >= LONG_FILE_SECONDS ? -1 : TIERS.findIndex(({ name }) => name === file.project.name);
      return { file, seconds, group };
    });
    return keyed
      .sort((a, b) => a.group - b.group || b.seconds - a.seconds || (a.file.moduleId < b.file.moduleId ? -1 : 1))
      .map(({ file }) => file);
  }
}
