import { testProxyGuide } from './fixtures.js';

testProxyGuide('task-processing.md');
