/** Follows the page with a small project. test/backups/disaster-recovery.test.ts does so with a database under load. */
import { join } from 'node:path';
import { writeFiles } from '../../harness/builders.js';
import { provideBackupStorage, STORAGE_VARIES } from '../data-fixtures.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

const GIT_CONFIG = { '.gitconfig': '[user]\nname = Ann\nemail = ann@example.com' };
const REPOSITORY = {
  '.gitignore': 'secrets\n',
  'team.yaml': '{kind: team, name: shop, members: {operate: [ann]}}',
  'compose.yaml': `
name: shop
services:
  db:
    image: redis:7
    command: [redis-server, --appendonly, "yes", --appendfsync, always]
    healthcheck: {test: redis-cli ping, interval: 2s}
    secrets: [password]
    volumes: ["data:/data"]
secrets: {password: {file: secrets/password}}
volumes: {data: {x-mesoctl: {protect: true}}}
x-mesoctl: {backup: {secret: shop/backup}, release: {stable_for: 1s}}
`,
};

testGuide('recover/lost-cluster.md', {
  prepare: async (lab) => {
    await provideBackupStorage(lab, 'ann', 'm2');
    lab.values.set('GIT_URL', '/srv/shop.git');
    for (const name of ['ann', 'm2']) writeFiles(lab.machine(name).home, GIT_CONFIG);
    writeFiles(join(lab.machine('m2').home, 'source'), REPOSITORY);
    await lab.run(`${cluster({ masters: ['m2'], agents: ['m2'] })}
m2# git init --bare GIT_URL && git clone GIT_URL shop && cp -a source/. shop && cd shop
m2# git add . && git commit -m Start && git push
m2# mkdir secrets && echo first >secrets/password
m2# mesoctl team apply team.yaml && mesoctl secret set shop/backup --role shop --file ~/backup.env
m2# mesoctl project deploy --role shop
m2# mesoctl app exec shop/db -- redis-cli set greeting hello
m2# mesoctl volume backup shop --init
m2# (set -a; . ~/backup.env; restic backup --tag shop-secrets secrets)`);
    await lab.machine('m2').shell.stop();
  },
  varies: STORAGE_VARIES,
  verify: (lab) => lab.run('ann$ mesoctl app exec shop/db -- redis-cli get greeting | grep -x hello'),
});
