import { installTrustLocalLogins } from '../data-fixtures.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('apps/rotate-password.md', {
  prepare: installTrustLocalLogins,
  setup: ONE_MACHINE,
  verify: (lab) =>
    lab.run(`$ url=$(mesoctl app exec shop/web -- cat /run/secrets/database_url)
$ mesoctl app exec shop/db -- psql "$url" -Atc 'SELECT session_user, current_user' | grep -x 'app2|app'`),
});
