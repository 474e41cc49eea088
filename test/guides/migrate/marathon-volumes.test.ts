// The numbered steps of the page run in test/backups/marathon-move.test.ts.
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { serveDocuments } from './fixtures.js';

const DB = {
  id: '/db',
  cmd: 'cat data/orders; sleep 86400',
  cpus: 0.1,
  mem: 64,
  instances: 1,
  container: { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 100 } }] },
};
const OLD_VOLUME = '/srv/mesos/volumes/roles/prod/db#data#5a0d2c6e-5c1c-4a0c-9f6e-3f0d7d9a1b2c';

testGuide('migrate/marathon-volumes.md', {
  prepare: (lab) => serveDocuments(lab, 'marathon:8080', { '/v2/groups': { id: '/', apps: [DB], groups: [] } }),
  setup: `${ONE_MACHINE}\n$ mkdir -p ${OLD_VOLUME} && echo 'order 1: two books' >${OLD_VOLUME}/orders`,
});
