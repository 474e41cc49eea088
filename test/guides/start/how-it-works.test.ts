import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('start/how-it-works.md', { setup: ONE_MACHINE });
