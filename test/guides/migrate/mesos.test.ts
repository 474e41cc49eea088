import { CLIENTS } from '../../failover/network.js';
import { agent, cluster, DOCKER_CONTAINER, framework, oldDriver, task } from '../../harness/old-mesos.js';
import { testGuide } from '../harness/guide.js';
import { serveDocuments } from './fixtures.js';

const image = { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: 'python:3.12-slim' } } } };
const rlimit_info = { rlimits: [{ type: 'RLMT_NOFILE', soft: 1000, hard: 1000 }] };
const web = [0, 1, 2, 3, 4, 5].map((n) => task(1, n, { container: DOCKER_CONTAINER }));
const pods = [0, 1, 2, 3, 4].map((n) => task(2, n, { container: n === 0 ? { ...image, rlimit_info } : image }));
const FRAMEWORKS = [framework(1, 'marathon', web, oldDriver(1)), framework(2, 'pods', pods, { role: 'eng' })];

testGuide('migrate/mesos.md', {
  async prepare(lab) {
    const ip = lab.network.ipOf(CLIENTS);
    const { agentFlags, flags, slaves, state } = cluster('1.9.0', FRAMEWORKS, {
      agents: [1, 2, 3].map((number) => agent(number, { pid: `slave(1)@${ip}:5051` })),
      flags: { cluster: 'lab' },
      state: { pid: `master@${ip}:5050`, leader: `master@${ip}:5050` },
    });
    await serveDocuments(lab, 'old-master:5050', { '/flags': { flags }, '/slaves': slaves, '/state': state });
    await serveDocuments(lab, 'old-agent:5051', { '/flags': { flags: agentFlags } });
  },
});
