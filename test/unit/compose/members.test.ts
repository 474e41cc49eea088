// A Compose service with `members` in x-mesoctl.
import { expect, test } from 'vitest';
import { appOf, ProjectCluster } from '../services/plan/project-cluster.js';
import { convertFile, errorsOf, writeProject } from './compose-directory.js';

const convert = (keys: string) =>
  convertFile(
    writeProject(`
volumes: {pg: {}}
services:
  db:
    image: patroni
    expose: [8008]
    volumes: ["pg:/data"]
    healthcheck: {test: [CMD, ready, a b], interval: 2s}
    x-mesoctl: {members: 3, leader: {http: /primary}}
    ${keys}`),
  );

test.each(['', 'restart: unless-stopped', 'deploy: {replicas: 3}'])(
  'with %j, each member gets a volume, a host name and the health check',
  async (keys) => {
    const { document, services } = await convert(keys);
    expect(services.db).toMatchObject({ hostname: 'db-{index}' });
    expect(document.volumes).toMatchObject({ pg: { per_instance: true } });
    expect(appOf(new ProjectCluster().plan(document), 'db')).toMatchObject({
      instances: 3,
      hasMembers: true,
      leader: { path: '/primary' },
      healthChecks: [
        { command: { value: "ready 'a b'" }, intervalSeconds: 2, maxConsecutiveFailures: 0 },
        { protocol: 'TCP' },
      ],
    });
  },
);

test.each([
  ['deploy: {replicas: 2}', /"members" already sets the number/],
  ['restart: on-failure', /a member that stayed down/],
])('refuses %j', async (keys, message) => {
  expect(await errorsOf(convert(keys))).toContainEqual(expect.stringMatching(message));
});
