import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('apps/connect-services.md', { setup: ONE_MACHINE });
