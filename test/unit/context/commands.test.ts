/** Every command that modifies the cluster must declare it, or a read-only context would not block it. */
import { Config } from '@oclif/core';
import { expect, it } from 'vitest';
import { projectRoot } from '../../harness/process.mjs';

const READ_ONLY_COMMANDS = [
  /^(agent|app|framework|image|job|maintenance|master|notify|offer|problem|project|quota|role|route|secret|security|storage|store|task|token|user|volume):(list|show|watch|logs|files|get|queue)$/,
  /^((app|project):(convert|history)|events|framework:reservations|ingress:start|offer:claims|sso:show|team:(diff|list|print)|top|ui|usage|why|simulate|master:snapshot:save|upgrade:check|volume:(backups|export)|whoami)$/,
];
/** Commands that act on the local machine instead of the selected cluster. */
const LOCAL_COMMANDS =
  /^(agent:join|master:start|master:snapshot:restore|completion|dev|doctor|emulate|help|login|logout|proxy|security:(init|export)|context:\w+|migrate:\w+)$/;

it('exactly the commands that modify the cluster declare `changes`', async () => {
  const { commands } = await Config.load(projectRoot);
  expect(commands.length).toBeGreaterThan(40);
  for (const command of commands) {
    const { flags, id } = command;
    const { changes } = command as { readonly changes?: true | string };
    const isHarmless = LOCAL_COMMANDS.test(id) || READ_ONLY_COMMANDS.some((pattern) => pattern.test(id));
    expect({ id, changes: changes !== undefined }).toEqual({ id, changes: !isHarmless });
    if (changes === undefined) continue;
    const flag = changes === true ? 'context' : changes.slice('unless --'.length);
    expect(Object.keys(flags)).toEqual(expect.arrayContaining(['context', flag]));
  }
});
