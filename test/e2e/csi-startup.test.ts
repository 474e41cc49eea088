/** What an agent loads for CSI at startup, and the configurations with which it must start. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { agentOf, Framework, startAgentCluster } from './agent-fixture.js';

/** A preloaded script that appends the URL of every compiled script to a file when the process exits. */
const LIST_SCRIPTS = `
  if (require('node:worker_threads').isMainThread) process.on('exit', () => {
    const session = new (require('node:inspector').Session)();
    const urls = [];
    session.connect();
    session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url + '\\n'));
    session.post('Debugger.enable');
    require('node:fs').appendFileSync(__filename + '.out', urls.join(''));
  });`;
/** A string from each of the client, the parser of plugin files and the node protocol. */
const MARKERS = ['grpc-status', 'invalid secrets_file', 'staging_target_path'];

/** Runs a task on a new agent, and returns the markers in the code that the agent loaded. */
async function findLoadedCsiCode(args: readonly string[], env: Record<string, string>): Promise<readonly string[]> {
  const dir = mkdtempSync(join(tmpdir(), 'mesoctl-csi-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const preload = join(dir, 'list-scripts.cjs');
  writeFileSync(preload, LIST_SCRIPTS);
  const cluster = await startAgentCluster(args, { ...env, NODE_OPTIONS: `--require ${preload}` });
  onTestFinished(() => cluster.stop());
  const task = await (await Framework.subscribe(cluster)).start('true');
  expect((await task.ended()).state).toBe('TASK_FINISHED');
  await agentOf(cluster).stop();
  const urls = readFileSync(`${preload}.out`, 'utf8').split('\n');
  expect(urls).toContain('node:http');
  expect(urls).not.toContain('node:http2');
  const files = urls.map((url) => (url.startsWith('file:') ? fileURLToPath(url) : url)).filter(existsSync);
  const sources = files.map((file) => readFileSync(file, 'utf8'));
  return MARKERS.filter((marker) => sources.some((source) => source.includes(marker)));
}

it('an agent without a plugin directory loads no CSI code, even if the flag is empty', async () => {
  expect(await findLoadedCsiCode(['--csi_plugin_config_dir='], {})).toEqual([]);
});

it('an agent starts although MESOS_CSI_PLUGIN_CONFIG_DIR names a missing directory', async () => {
  expect(await findLoadedCsiCode([], { MESOS_CSI_PLUGIN_CONFIG_DIR: '/nonexistent' })).toEqual(MARKERS);
});
