import { expect } from 'vitest';
import { installTrustLocalLogins } from '../data-fixtures.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { buildUpgradeImages } from '../postgres-upgrade-images.js';

const QUERY = "SELECT current_setting('server_version_num')::int / 10000, count(DISTINCT id), sum(id) FROM orders";

testGuide('apps/upgrade-postgres.md', {
  images: buildUpgradeImages,
  prepare: installTrustLocalLogins,
  setup: ONE_MACHINE,
  verify: async (lab) => {
    const url = 'postgres://postgres:example@db/postgres';
    const query = async () => (await lab.run(`$ mesoctl app exec shop/db -- psql ${url} -Atc "${QUERY}"`)).trim();
    expect(await query()).toBe('17|1001|501501');
    // A changed job runs again, and fails on the files in the new volume. The page's advice then leads to an upgrade.
    const failure = await lab.run(`$ mesoctl project deploy -f compose-15.yaml --accept-data-risk
$ sed -i 's/initdb /initdb --no-instructions /' compose.yaml
$ ! mesoctl project deploy --accept-data-risk`);
    expect(failure).toContain('initdb: error: directory "17/data" exists but is not empty');
    expect(await query()).toBe('15|1000|500500');
    await lab.run(
      '$ mesoctl volume delete shop:pgdata17 --confirm shop:pgdata17\n$ mesoctl project deploy --accept-data-risk',
    );
    expect(await query()).toBe('17|1000|500500');
    // Without the key, the earlier file is deployed and reported. The problem's advice leads back to the rows.
    const problem = await lab.run(`$ sed -i 's/{x-mesoctl: {protect: true}}//' compose.yaml compose-15.yaml
$ mesoctl project deploy
$ mesoctl project deploy -f compose-15.yaml
$ mesoctl why app shop/db || true`);
    expect(problem).toContain('runs without its data in shop:pgdata17');
    await lab.run(`$ ${/mesoctl project rollback shop \d+ --accept-data-risk/.exec(problem)?.[0]}`);
    expect(await query()).toBe('17|1000|500500');
    const dismissed = await lab.run(`$ mesoctl project deploy -f compose-15.yaml
$ mesoctl volume dismiss shop:pgdata17
$ mesoctl why app shop/db`);
    expect(dismissed).not.toContain('runs without its data');
  },
});
