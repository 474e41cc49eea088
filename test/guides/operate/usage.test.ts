import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/usage.md', { setup: ONE_MACHINE });
