import { join } from 'node:path';
import { makeNvidiaTree } from '../../harness/nvidia-tree.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/gpus.md', {
  prepare: (lab) => makeNvidiaTree(join(lab.machine('a1').home, 'nvidia'), 4, true),
  setup: `
    m1# mesoctl master start --name m1 --ip 10.0.0.1 >master.log 2>&1 &
    a1# cp -axn /dev/. nvidia/dev; mount --bind nvidia/dev /dev && mount --bind nvidia/proc/driver /proc/driver
    a1# PATH=$PWD/nvidia/usr/bin:$PATH`,
});
