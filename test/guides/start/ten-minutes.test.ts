import { testGuide } from '../harness/guide.js';

testGuide('start/ten-minutes.md');
