// Keys typed after `e` in top belong to the shell, which takes a moment to start.
import { expect, it } from 'vitest';
import { openShell } from '../../../src/cli/inspect/top/open-shell.js';
import type { OperatorClient } from '../../../src/client/operator-client.js';

it('openShell holds keyboard input during the task lookup and releases it if the lookup fails', async () => {
  let isHeld = false;
  const seen: boolean[] = [];
  const terminal = {
    pauseInput: () => {
      isHeld = true;
      return () => {
        isHeld = false;
      };
    },
    runSuspended: () => Promise.reject(new Error('there is nothing to lend it for')),
  };
  const client = {
    find: () => {
      seen.push(isHeld);
      return Promise.reject(new Error('nobody knows it'));
    },
  } as unknown as OperatorClient;
  const command = { kind: 'open-shell', frameworkId: 'f', taskId: 'web.1' } as const;
  await expect(openShell(command, client, terminal)).rejects.toThrow('nobody knows it');
  expect([seen, isHeld]).toEqual([[true], false]);
});
