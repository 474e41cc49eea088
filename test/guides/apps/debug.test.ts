import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { USAGE_COLUMNS } from './measured.js';

testGuide('apps/debug.md', { setup: ONE_MACHINE, varies: [USAGE_COLUMNS] });
