// The order of test files. Long files start first, so that no worker is left alone with one at the end of the run.
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { BaseSequencer } from 'vitest/node';
import { TIERS } from '../../test/tiers.mjs';

const root = join(import.meta.dirname, '../..');
const DURATIONS = JSON.parse(readFileSync(join(root, 'test/durations.json'), 'utf8'));

export function hintedSeconds({ moduleId }) {
  return DURATIONS[relative(root, moduleId)] ?? 0;
}

function tierIndex({ project }) {
  return TIERS.findIndex(({ name }) => name === project.name);
}

export class TierSequencer extends BaseSequencer {
  /** The other files stay grouped by tier, because vitest reuses a worker only for consecutive files of one project. */
  async sort(files) {
    const keyed = (await super.sort(files)).map((file) => ({
      file,
      seconds: hintedSeconds(file),
      tier: tierIndex(file),
    }));
    return keyed.sort((a, b) => b.seconds - a.seconds || a.tier - b.tier).map(({ file }) => file);
  }
}
