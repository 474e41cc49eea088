/** First releases of examples/postgres-ha that do not go smoothly. Only the long form runs them. */
import { afterAll, beforeAll } from 'vitest';
import { createSteps } from '../harness/steps.js';
import { describeLong } from './long-suite.js';
import { correctFirstRelease, releaseOnTwoAgents } from './postgres-operations.js';
import { PostgresShop, TIMEOUT } from './postgres-shop.js';

describeLong('the first release of PostgreSQL under Patroni', () => {
  const step = createSteps();
  let shop: PostgresShop;

  beforeAll(() => {
    shop = new PostgresShop();
    return shop.start();
  }, TIMEOUT.timeout);
  afterAll(() => shop?.site.stop(), TIMEOUT.timeout);

  step('a corrected file succeeds after all members of etcd have crashed', () => correctFirstRelease(shop));

  step('the third member waits for a third agent, and `why` names the key `unique`', async () => {
    await shop.site.must('project delete shop --volumes --confirm shop');
    await shop.setSecrets();
    return releaseOnTwoAgents(shop);
  });
});
