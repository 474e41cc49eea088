import { testGuide } from '../harness/guide.js';

testGuide('operate/simulate.md');
