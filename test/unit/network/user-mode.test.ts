import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startUserModeNetwork } from '../../../src/runtime/network/user-mode.js';

test('pasta gets one option for each port, so that it fails if any port is in use', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-pasta-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const program = join(directory, 'pasta');
  writeFileSync(program, '#!/bin/sh\necho "$@" >&2', { mode: 0o755 });
  const portMappings = [31000, 31001].map((hostPort) => ({ hostPort, containerPort: 80, protocol: 'tcp' as const }));
  await expect(
    startUserModeNetwork({ program, pid: 1, portMappings, onSpawned: async () => undefined }),
  ).rejects.toThrow('--tcp-ports 31000:80 --tcp-ports 31001:80 --tcp-ns none --udp-ports none --udp-ns none');
});
