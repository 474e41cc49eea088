import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/agents.md', { setup: ONE_MACHINE });
