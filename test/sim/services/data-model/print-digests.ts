/** Usage: node --import tsx test/sim/services/data-model/print-digests.ts FIRST_SEED COUNT */
import { digestSeed } from './digests.js';
import { loadModel } from './load-model.js';

const [first = 1, count = 100] = process.argv.slice(2).map(Number);
const play = await loadModel();
for (let seed = first; seed < first + count; seed++)
  process.stdout.write(`${(await digestSeed(play, seed)).join('\n')}\n`);
