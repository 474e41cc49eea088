import { installTrustLocalLogins, provideBackupStorage, STORAGE_VARIES } from '../data-fixtures.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('apps/staging.md', {
  prepare: async (lab) => {
    installTrustLocalLogins(lab);
    await provideBackupStorage(lab, 'm1');
  },
  setup: `${ONE_MACHINE}\n$ mesoctl secret set shop/backup --role shop --file backup.env`,
  varies: STORAGE_VARIES,
  verify: (lab) => lab.run(`$ mesoctl app exec shop-staging/db -- psql -U postgres -Atc 'TABLE orders' | grep -x 42`),
});
