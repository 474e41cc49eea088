import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/reboot.md', {
  setup: `${cluster({ agents: ['a1', 'a2'] })}
$ mesoctl agent deactivate a2
$ mesoctl app run web --image nginx:1.27
$ mesoctl agent reactivate a2`,
});
