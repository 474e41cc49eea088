import { testProxyGuide } from './fixtures.js';

testProxyGuide('toil.md');
