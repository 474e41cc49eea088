import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../harness/process.mjs';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

const FILES = { m1: 'alerts.yml', m2: 'agent-acls.json' };

testGuide('operate/monitoring.md', {
  // The page tells the reader to copy these files from the installed package.
  prepare(lab) {
    for (const [machine, file] of Object.entries(FILES))
      copyFileSync(join(projectRoot, 'monitoring', file), join(lab.machine(machine).home, file));
  },
  setup: cluster({ agents: ['m2'] }),
});
