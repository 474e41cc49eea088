import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('batch/tasks.md', { setup: ONE_MACHINE });
