/** The system tiers run on the Node that the packages carry. */
import { execa } from 'execa';
import { expect, it } from 'vitest';
import { PINNED } from '../../tools/release/pinned.mjs';
import { cleanEnvironment } from './cluster.mjs';
import { mesoctlPath } from './process.mjs';

const NODE_VERSION = PINNED[`node-linux-${process.arch}`].version;

it('runs the tests and the commands that they start on the shipped Node', async ({ skip }) => {
  skip(process.env.npm_lifecycle_event === 'test', "npm test runs on the machine's Node");
  expect(process.versions.node).toBe(NODE_VERSION);
  const { stdout } = await execa(mesoctlPath, ['--version'], { env: cleanEnvironment(), extendEnv: false });
  expect(stdout).toContain(`node-v${NODE_VERSION}`);
});
