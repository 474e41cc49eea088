import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('apps/browser.md', { setup: ONE_MACHINE });
