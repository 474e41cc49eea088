import { testGuide } from '../harness/guide.js';

testGuide('operate/dns.md');
