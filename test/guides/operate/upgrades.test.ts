import { STORAGE_VARIES } from '../data-fixtures.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/upgrades.md', {
  setup: cluster({ masters: ['m1', 'm2', 'm3'], agents: ['a1'] }),
  varies: STORAGE_VARIES,
});
