import { readShellBlocks } from '../../frameworks/recipe.js';
import { projectRoot } from '../../harness/process.mjs';
import { testGuide } from '../harness/guide.js';
import { RUN_RECIPE, saveRecipe } from './fixtures.js';

testGuide('migrate/singularity.md', {
  prepare: (lab) => saveRecipe(lab, readShellBlocks('singularity.md#Connect to a secured cluster')[0]),
  setup: `$ cp ${projectRoot}/monitoring/agent-acls.json .\n${RUN_RECIPE}`,
});
