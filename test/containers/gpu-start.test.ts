/** A GPU agent that starts before the driver has created its nodes. It gets a private /dev and /proc/driver. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { makeNvidiaTree } from '../harness/nvidia-tree.js';
import { mesoctlPath } from '../harness/process.mjs';

const AFTER_BOOT = `mount --bind "$0/proc/driver" /proc/driver && mount -t tmpfs dev /dev &&
  mknod -m 666 /dev/null c 1 3 && exec "$@"`;

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'mesoctl-gpu-start-'));
  makeNvidiaTree(dir, 1, false);
  mkdirSync(join(dir, 'tools'));
});
afterEach(() => rmSync(dir, { recursive: true }));

/** Installs a tool that records its call and creates `nodes`. */
function installTool(name: string, nodes: readonly string[]): void {
  const creations = nodes.map((node) => `ln -s null /dev/${node}\n`).join('');
  writeFileSync(join(dir, 'tools', name), `#!/bin/sh\necho ${name} "$@" >>${dir}/calls\n${creations}`, { mode: 0o755 });
}

/** The wrong number in --resources stops an agent directly after it has counted its GPUs. */
function startAgent() {
  const flags = ['--port=0', `--work-dir=${dir}/work`, '--resources=gpus:2'];
  const agent = [mesoctlPath, 'agent', 'join', '127.0.0.1:1', '--isolation=auto,cgroups/devices,gpu/nvidia', ...flags];
  const env = { PATH: `${dir}/tools:${process.env.PATH}` };
  return execa('unshare', ['--mount', 'sh', '-c', AFTER_BOOT, dir, ...agent], { env, reject: false });
}

it("creates the nodes with NVIDIA's tools", async () => {
  installTool('nvidia-smi', ['nvidia0', 'nvidiactl']);
  installTool('nvidia-modprobe', ['nvidia-uvm']);
  expect((await startAgent()).stderr).toContain('the number available to tasks is 1');
  expect(readFileSync(join(dir, 'calls'), 'utf8')).toBe('nvidia-smi -L\nnvidia-modprobe -u -c 0\n');
});

it('exits with a status after which its unit restarts it, if a node is still missing', async () => {
  installTool('nvidia-smi', ['nvidia0', 'nvidiactl']);
  installTool('nvidia-modprobe', []);
  expect(await startAgent()).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('/dev/nvidia-uvm does not exist'),
  });
});
