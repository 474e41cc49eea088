/** Where a task's output and our own talk go. A reader that went away ends the task, as SIGPIPE would, and so does a full disk. */
import { escapeControls } from '../../base/text/sanitize.js';
import { type Interrupts, SIGPIPE_NUMBER } from '../interrupts.js';
import { lostOutput } from '../lost-output.js';

export interface Output {
  write(stream: 'stdout' | 'stderr', data: Uint8Array): Promise<void>;
  say(line: string): void;
}

export function openOutput(interrupts: Interrupts): Output {
  let isClosed = false;
  // A terminal that is lent to a program begins no line by itself.
  const say = (line: string) =>
    void process.stderr.write(`mesoctl: ${escapeControls(line)}${process.stdin.isRaw ? '\r' : ''}\n`);
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (!isClosed && error.code !== 'EPIPE') say(lostOutput(error).message);
    isClosed = true;
    interrupts.raise(SIGPIPE_NUMBER);
  });
  return {
    write: (name, data) => {
      if (name === 'stdout' && isClosed) return Promise.resolve();
      return new Promise((resolve) => {
        process[name].write(data, () => resolve());
      });
    },
    say,
  };
}
