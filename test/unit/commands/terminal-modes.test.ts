// Detaching from a full-screen program such as an editor must restore the terminal modes.
import { expect, it } from 'vitest';
import { TerminalModeTracker } from '../../../src/cli/workloads/task/terminal-modes.js';

it.each([
  [['ls\r\n\u001b[1mbold\u001b[0m'], ''],
  // The sequences that vi sends at startup and on exit.
  [
    ['\u001b[?1049h\u001b[22;0;0t\u001b[>4;2m\u001b[?1h\u001b=\u001b[?2004h'],
    '\u001b[0m\u001b[>4m\u001b>\u001b[?1l\u001b[?2004l\u001b[?1049l',
  ],
  [['\u001b[?1049h\u001b[>4;2m\u001b[?1h\u001b=', 'x\u001b[>4;m\u001b[?1l\u001b>\u001b[?1049l'], ''],
  [['\u001b', '[?10', '49', 'h\u001b[?25', 'l'], '\u001b[0m\u001b[?25h\u001b[?1049l'],
  [['\u001b[?1000;1006h'], '\u001b[0m\u001b[?1000l\u001b[?1006l'],
  [['\u001b[?12;25h'], ''],
])('the terminal modes set by %j are reset with %j', (output, undo) => {
  const modes = new TerminalModeTracker();
  for (const piece of output) modes.push(Buffer.from(piece));
  expect(modes.undo()).toBe(undo);
});
