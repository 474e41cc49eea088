import { testGuide } from '../harness/guide.js';

testGuide('start/three-machines.md');
