import { redisWithData, STORAGE_VARIES } from '../data-fixtures.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('apps/move-data.md', {
  setup: `${cluster({ agents: ['m1', 'm2'] })}
$ mesoctl agent deactivate m2
${redisWithData()}
$ mesoctl agent reactivate m2`,
  varies: STORAGE_VARIES,
});
