import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/firewalls.md', {
  setup: cluster({ agents: [] }),
});
