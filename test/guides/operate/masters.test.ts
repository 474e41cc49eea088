import { testGuide } from '../harness/guide.js';

testGuide('operate/masters.md');
