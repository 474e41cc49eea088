import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/upgrades.md', {
  setup: cluster({ masters: ['m1', 'm2', 'm3'], agents: ['a1'] }),
  varies: [/[\d,]+ bytes/, /log index \d+/],
});
