/** Checks that an installed release runs a project, which needs its master, agent, services scheduler and SQLite. */
import assert from 'node:assert/strict';
import { execa } from 'execa';
import { cleanEnvironment } from '../harness/cluster.mjs';

const PROJECT = `kind: project
name: shop
release: {stable_for: 0s}
services:
  migrate: {kind: job, cmd: echo migrated}
  web: {cmd: echo hi; exec /bin/sleep 600, needs: {migrate: succeeded}}
`;

const SCRIPT = 'echo "$1" | "$0" project deploy -f - && "$0" job logs shop.migrate && "$0" app logs shop/web';

export async function checkRunsProject(
  command: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<void> {
  const env = cleanEnvironment(variables);
  const args = ['dev', '--local', '--services', '--', 'sh', '-c', SCRIPT, command, PROJECT];
  const { stdout, stderr } = await execa(command, args, { env, extendEnv: false, cwd: '/' });
  assert.match(stdout, /\bmigrated\nhi$/, stderr);
}
