import { provideBackupStorage, redisWithData, STORAGE_VARIES } from '../data-fixtures.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('recover/lost-agent.md', {
  prepare: (lab) => provideBackupStorage(lab, 'm1'),
  setup: `${cluster({ agents: ['a1', 'a2'], masterFlags: '--agent-ping-timeout 4secs' })}
$ mesoctl agent deactivate a2
$ mesoctl secret set backup --file backup.env
$ mesoctl app run web --image nginx:1.27 --detach
${redisWithData({ backup: { secret: 'backup' } })}
$ mesoctl volume backup db --init
$ mesoctl agent reactivate a2`,
  varies: STORAGE_VARIES,
});
