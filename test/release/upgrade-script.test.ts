/**
 * The upgrade script of the manual runs unchanged on clusters of each release that has a Debian package. The short form takes
 * only the newest release, unless MESOCTL_FROM_RELEASE names another commit.
 */
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe } from 'vitest';
import { isLong } from '../harness/long.js';
import { projectRoot, sweep } from '../harness/process.mjs';
import { BUILD_TIMEOUT_MS, RELEASE_0_1, RELEASES, releaseOf } from '../upgrade/released.js';
import { declareClusterTests } from './cluster-cases.js';
import { type Release, releaseCheckout, releasedDeb } from './make.js';

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-releases-'));
const packaged = RELEASES.filter((release) => release !== RELEASE_0_1);
const selected = releaseOf(process.env.MESOCTL_FROM_RELEASE ?? packaged.at(-1)?.commit);
let newest: Release;

beforeAll(async () => {
  const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
  const flags = ['--only=deb', `--arch=${process.arch}`, '--quick'];
  newest = await releaseCheckout(join(scratch, 'checkout'), flags, `v${version}`);
}, BUILD_TIMEOUT_MS);

afterAll(() => sweep(scratch));

for (const release of isLong ? packaged : [selected])
  describe(`three masters and three agents of ${release.version}`, () =>
    declareClusterTests(scratch, release.commit, { first: () => releasedDeb(release, scratch), newest: () => newest }));
