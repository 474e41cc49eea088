import { makeNvidiaTree } from '../../harness/nvidia-tree.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { RUN_SUFFIX } from './run-names.js';

// The machine m2 has two simulated GPUs.
testGuide('batch/gpus-and-gangs.md', {
  prepare: (lab) => makeNvidiaTree(`${lab.machine('m2').home}/nvidia`, 2, true),
  setup: `
    m2# cp -axn /dev/. nvidia/dev; mount --bind nvidia/dev /dev && mount --bind nvidia/proc/driver /proc/driver
    m2# PATH=$PWD/nvidia/usr/bin:$PATH
    ${cluster({ agents: ['m1', 'm2'], agentFlags: { m2: '--isolation auto,cgroups/devices,gpu/nvidia' } })}`,
  varies: [RUN_SUFFIX],
});
