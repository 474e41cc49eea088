/** Checks that an installed release runs an app, which needs its master, agent, services scheduler and SQLite. */
import assert from 'node:assert/strict';
import { execa } from 'execa';
import { cleanEnvironment } from '../harness/cluster.mjs';

const SCRIPT = `"$0" app run hello --cpus 0.1 --mem 32 -- 'echo hi; exec /bin/sleep 600' && "$0" app logs hello`;

export async function checkRunsApp(command: string, variables: Readonly<Record<string, string>> = {}): Promise<void> {
  const env = cleanEnvironment(variables);
  const args = ['dev', '--local', '--services', '--', 'sh', '-c', SCRIPT, command];
  const { stdout, stderr } = await execa(command, args, { env, extendEnv: false, cwd: '/' });
  assert.match(stdout, /\bhi$/, stderr);
}
