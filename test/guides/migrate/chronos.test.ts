import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { serveDocuments } from './fixtures.js';

const JOB = {
  name: 'Daily_Report',
  command: '/opt/shop/report',
  schedule: 'R/2020-01-01T03:00:00Z/P1D',
  owner: 'ann@example.com',
  cpus: 0.5,
  mem: 256,
};

testGuide('migrate/chronos.md', {
  prepare: (lab) => serveDocuments(lab, 'chronos:4400', { '/scheduler/jobs': [JOB] }),
  setup: ONE_MACHINE,
});
