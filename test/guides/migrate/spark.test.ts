import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('migrate/spark.md', { setup: ONE_MACHINE });
