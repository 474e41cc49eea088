import { THREE_MACHINES } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/checklist.md', { setup: THREE_MACHINES });
