import { testGuide } from '../harness/guide.js';

testGuide('start/install.md');
