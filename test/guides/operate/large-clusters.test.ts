import { testGuide } from '../harness/guide.js';

testGuide('operate/large-clusters.md');
