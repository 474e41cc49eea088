import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { RUN_SUFFIX } from './run-names.js';

testGuide('batch/preemption.md', { setup: ONE_MACHINE, varies: [RUN_SUFFIX] });
