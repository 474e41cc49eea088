/** `app deploy` checks a native file completely before it contacts the cluster. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { CommandHost } from './cli-process.js';

const commands = new CommandHost();
afterAll(commands.stop);

const MISSPELLED = `kind: app
name: web
imge: nginx
instanses: 2
---
kind: job
name: report
cmd: ./report
schedule: {cron: "@daily", timezon: UTC}
`;

test('reports three misspelled keys in three lines, without contacting the master', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'native-files-'));
  let connections = 0;
  const master = createServer((socket) => {
    connections++;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  onTestFinished(() => {
    master.close();
    rmSync(directory, { recursive: true });
  });
  await once(master, 'listening');
  const path = join(directory, 'shop.yaml');
  writeFileSync(path, MISSPELLED);

  const env = { MESOCTL_MASTER: `127.0.0.1:${(master.address() as AddressInfo).port}` };
  const { status, stderr } = await commands.run(['app', 'deploy', path], env);

  expect(
    stderr
      .trimEnd()
      .split('\n')
      .map((line) => line.replace(/^.*shop\.yaml /, '')),
  ).toEqual([
    'line 3, column 1: imge: unknown key "imge". Did you mean "image"?',
    'line 4, column 1: instanses: unknown key "instanses". Did you mean "instances"?',
    'line 9, column 28: schedule.timezon: unknown key "timezon". Did you mean "timezone"?    BAD_INPUT 2',
  ]);
  expect({ status, connections }).toEqual({ status: 2, connections: 0 });
});
