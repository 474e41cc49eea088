import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('recover/lost-quorum.md', {
  setup: `${cluster({ masters: ['m1', 'm2', 'm3'], agents: ['a1'] })}
$ mesoctl app run web --image nginx:1.27
$ mesoctl task list -o name >tasks
$ mesoctl master snapshot save cluster.snapshot && mesoctl security export --out cluster.pem`,
  varies: [/[\d,]+ bytes/, /log index \d+/],
  verify: (lab) => lab.run('$ test -s tasks && mesoctl task list -o name | diff tasks -'),
});
