import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/certificates.md', { setup: cluster({ agents: ['m1', 'm2'] }) });
