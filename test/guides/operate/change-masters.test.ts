import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/change-masters.md', { setup: cluster({ masters: ['m1', 'm2', 'm3'], agents: [] }) });
