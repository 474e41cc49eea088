import { provideBackupStorage, STORAGE_VARIES } from '../data-fixtures.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

const PROJECT = {
  kind: 'project',
  name: 'shop',
  services: {
    db: {
      image: 'redis:7',
      args: ['redis-server', '--appendonly', 'yes', '--appendfsync', 'always'],
      health: { cmd: 'redis-cli ping', interval: '2s' },
      volumes: { '/data': 'data' },
    },
  },
  volumes: { data: { size: '1G', protect: true } },
  backup: { secret: 'backup' },
};

testGuide('recover/lost-data.md', {
  prepare: (lab) => provideBackupStorage(lab, 'm1'),
  setup: `${cluster({ agents: ['a1'] })}
$ mesoctl secret set backup --file backup.env
$ echo '${JSON.stringify(PROJECT)}' >shop.yaml && mesoctl project deploy -f shop.yaml
a1# cp -a /var/lib/mesoctl/agent/volumes disk-snapshot
$ mesoctl app exec shop/db -- redis-cli set order 42
$ mesoctl volume backup shop --init`,
  varies: [...STORAGE_VARIES, /has newer data\..*/],
});
