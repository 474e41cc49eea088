import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('migrate/keep-marathon.md', { setup: cluster({ masterFlags: '--no-services' }) });
