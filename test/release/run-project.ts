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
/** Keeps the agent's bridge off the host. The paths are absolute, because some tests have an almost empty PATH. */
const IN_OWN_NETWORK = ['--net', '/bin/sh', '-c', '/bin/ip link set lo up && exec "$0" "$@"'];

export async function checkRunsProject(
  command: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<void> {
  const env = cleanEnvironment(variables);
  const args = [...IN_OWN_NETWORK, command, 'dev', '--local', '--services', '--', 'sh', '-c', SCRIPT, command, PROJECT];
  const { stdout, stderr } = await execa('/usr/bin/unshare', args, { env, extendEnv: false, cwd: '/' });
  assert.match(stdout, /\bmigrated\nhi$/, stderr);
}
