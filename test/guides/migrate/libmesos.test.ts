import { readShellBlocks } from '../../frameworks/recipe.js';
import { testGuide } from '../harness/guide.js';
import { RUN_RECIPE, saveRecipe } from './fixtures.js';

testGuide('migrate/libmesos.md', {
  prepare: (lab) => saveRecipe(lab, readShellBlocks('libmesos.md#3. Create credentials')[0]),
  setup: RUN_RECIPE,
});
