import { testGuide } from './harness/guide.js';

testGuide('../README.md');
