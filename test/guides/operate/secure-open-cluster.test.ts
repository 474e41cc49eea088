import { testGuide } from '../harness/guide.js';

testGuide('operate/secure-open-cluster.md');
