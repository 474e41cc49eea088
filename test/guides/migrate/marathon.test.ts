import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { serveDocuments } from './fixtures.js';

const SMALL = { cpus: 0.1, mem: 64, instances: 1 };
const WEB = {
  ...SMALL,
  id: '/shop/web',
  instances: 2,
  networks: [{ mode: 'container/bridge' }],
  container: { type: 'DOCKER', docker: { image: 'nginx:1.27' }, portMappings: [{ containerPort: 80, name: 'http' }] },
  labels: { HAPROXY_GROUP: 'external', HAPROXY_0_VHOST: 'shop.example.com' },
};
const WORKER = { ...SMALL, id: '/shop/worker', cmd: 'sleep 86400' };
const BLOCK = { pluginName: 'disks', capability: { accessMode: 'SINGLE_NODE_WRITER', accessType: 'block' } };
const CSI_VOLUME = { containerPath: 'data', mode: 'RW', external: { name: 'v', provider: 'csi', options: BLOCK } };
const ARCHIVE = { ...WORKER, id: '/shop/archive', container: { type: 'MESOS', volumes: [CSI_VOLUME] } };

testGuide('migrate/marathon.md', {
  prepare: (lab) =>
    serveDocuments(lab, 'marathon:8080', {
      '/v2/groups': { id: '/', apps: [], groups: [{ id: '/shop', apps: [WEB, WORKER], groups: [] }] },
      '/saved': { apps: [ARCHIVE] },
    }),
  setup: ONE_MACHINE,
});
