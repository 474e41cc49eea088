import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/cluster-backups.md', { setup: ONE_MACHINE, varies: [/[\d,]+ bytes/, /log index \d+/] });
