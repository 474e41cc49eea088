import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { request } from 'playwright-core';
import { CLIENTS } from '../../failover/network.js';
import { startNodeProvider } from '../../multihost/sso/node-provider.js';
import { CLIENT, PROVIDER_CA } from '../../multihost/sso/provider.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

const ISSUER = 'https://id.example.com';

testGuide('operate/sso.md', {
  async prepare(lab) {
    appendFileSync(join(lab.scratchDir, 'hosts'), `${lab.network.ipOf(CLIENTS)} ${new URL(ISSUER).hostname}\n`);
    const { home } = lab.machine('m1');
    writeFileSync(join(home, 'client-secret'), CLIENT.secret);
    writeFileSync(join(home, 'provider-ca.pem'), PROVIDER_CA.certificate);
    const provider = await startNodeProvider(ISSUER, ['https://10.0.0.1:5050/ui']);
    lab.defer(provider.stop);
    provider.setPerson('ann', ['platform']);
    // This plays Ann, who opens the link that the login prints.
    const browser = await request.newContext({ ignoreHTTPSErrors: true });
    lab.defer(() => browser.dispose());
    provider.onDeviceCode((code) => provider.confirm(browser, `${ISSUER}/device?user_code=${code}`, 'ann'));
  },
  setup: `m1# export NODE_EXTRA_CA_CERTS=$PWD/provider-ca.pem\n${cluster({ agents: [] })}`,
});
