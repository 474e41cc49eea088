/** The digests of the data model can guard a refactoring. */
import { beforeAll, expect, it } from 'vitest';
import { digestSeed } from './digests.js';
import { loadModel, type Play } from './load-model.js';

/** Changes one stored field by 1 ms, which no invariant notices. */
const LATER_CREATION = {
  file: 'services/core/reservations/transitions.ts',
  from: "{ instanceId: id, appId, role, state: 'creating', createdAt: context.now.unixMs }",
  to: "{ instanceId: id, appId, role, state: 'creating', createdAt: context.now.unixMs + 1 }",
};
const SEED = 1;

let play: Play;
beforeAll(async () => {
  play = await loadModel([LATER_CREATION]);
});

it('gives a seed the same digests in each run', async () => {
  expect(await digestSeed(play, SEED)).toEqual(await digestSeed(play, SEED));
});

it('changes the digest of the writes if one stored field changes', async () => {
  const writesOf = (lines: readonly string[]) => lines.at(-1)?.split(' ')[2];
  expect(writesOf(await digestSeed(play, SEED, LATER_CREATION))).not.toBe(writesOf(await digestSeed(play, SEED)));
});
