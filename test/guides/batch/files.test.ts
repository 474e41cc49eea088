import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

// The agent is on another machine, which shares only /mnt, /srv and /home with the reader's.
testGuide('batch/files.md', { setup: cluster({ agents: ['m2'] }) });
