import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/log-shipping.md', { setup: ONE_MACHINE });
