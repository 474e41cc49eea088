import { RUN_SUFFIX } from '../batch/run-names.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/quotas.md', { setup: ONE_MACHINE, varies: [RUN_SUFFIX] });
