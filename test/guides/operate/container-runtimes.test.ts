import { join } from 'node:path';
import { makeSystemRoot } from '../../harness/system-root.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/container-runtimes.md', {
  // A small system stands in for the one that debootstrap downloads.
  prepare: (lab) => makeSystemRoot(join(lab.machine('m1').home, 'bookworm')),
  setup: `${ONE_MACHINE}\n$ kill $! && wait $!\n$ mv bookworm /srv`,
});
