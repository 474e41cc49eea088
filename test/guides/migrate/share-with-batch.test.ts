import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('migrate/share-with-batch.md', { setup: cluster({ agentFlags: "--resources 'cpus:16;mem:32768'" }) });
