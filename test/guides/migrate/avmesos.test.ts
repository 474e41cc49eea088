import { testProxyGuide } from './fixtures.js';

testProxyGuide('avmesos.md');
