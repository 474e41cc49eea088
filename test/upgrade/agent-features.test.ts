/** The features that today's master and scheduler derive from the real registration of each released agent. */
import { expect, onTestFinished, test } from 'vitest';
import { ownPlatform } from '../../src/runtime/provision/platform.js';
import {
  featuresOfApiAgent,
  featuresOfRegistration,
  listFeatures,
  toApiAgentFields,
} from '../../src/wire/agent-features.js';
import { describePlatform } from '../../src/wire/image-platform.js';
import { startAgent } from '../harness/cluster.mjs';
import { sweep } from '../harness/process.mjs';
import { FakeMaster } from '../unit/agent/agent-fixture.js';
import { BUILD_TIMEOUT_MS, checkOutRelease, RELEASES } from './released.js';

const asRoot = (...names: string[]) => (process.getuid?.() === 0 ? names : []);
/** The features that each release added, in the order of `RELEASES`. */
const ADDED = [
  [],
  ['executor-exits', 'resize'],
  ['preemption', 'docker-semantics', 'secrets', ...asRoot('scopes')],
  [
    'usage',
    'image-resolution',
    'container-settings',
    'cluster-images',
    'shared-volumes',
    'projects',
    describePlatform(ownPlatform()),
    ...asRoot('teams', 'private-ports'),
  ],
  ['time-limits', 'file-owners', 'reached-scopes'],
];

/** From 0.4.0 on, agents also report these features, which depend on the host. */
const HOST_FEATURE = /^(cgroups\/|namespaces\/|nftables\/|emulation$)/;

test.each(RELEASES)('an agent of $version', { timeout: BUILD_TIMEOUT_MS }, async (release) => {
  const { binPath } = await checkOutRelease(release);
  const master = new FakeMaster();
  await master.listen();
  onTestFinished(() => master.close());
  const agent = await startAgent({ binPath, master: master.address });
  onTestFinished(async () => {
    await agent.stop();
    await sweep(agent.scratchDir);
  });
  await expect.poll(() => master.frames[0]?.register, { timeout: 60_000 }).toBeDefined();
  const features = featuresOfRegistration(master.frames[0]?.register ?? {});
  const ofRelease = listFeatures(features, true).filter((name) => !(release.hasLeases && HOST_FEATURE.test(name)));
  expect(ofRelease.sort()).toEqual(
    ADDED.slice(0, RELEASES.indexOf(release) + 1)
      .flat()
      .sort(),
  );
  const listed = featuresOfApiAgent({ ...toApiAgentFields(features), agent_id: { value: 'a' }, state: 'ACTIVE' });
  const memoryIsolation = release.hasLeases ? expect.any(Boolean) : undefined;
  expect(listed).toMatchObject({ 'shared-volumes': release.hasTeams === true, 'cgroups/mem': memoryIsolation });
});
