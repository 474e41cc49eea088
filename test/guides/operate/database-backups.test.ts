import { installTrustLocalLogins, provideBackupStorage, STORAGE_VARIES } from '../data-fixtures.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('operate/database-backups.md', {
  prepare: async (lab) => {
    installTrustLocalLogins(lab);
    await provideBackupStorage(lab, 'm1');
  },
  setup: `${ONE_MACHINE}\n$ mesoctl secret set shop/backup --file backup.env`,
  varies: STORAGE_VARIES,
});
