/**
 * Writes a task's output and mesoctl's own messages. A closed pipe or a full disk interrupts the command like SIGPIPE,
 * which kills a task that it launched.
 */
import { escapeControls } from '../../../base/text/sanitize.js';
import { stdoutWriteError } from '../errors/lost-output.js';
import { type InterruptSignalListener, SIGPIPE_NUMBER } from '../input/interrupts.js';

export interface TaskOutputWriter {
  write(stream: 'stdout' | 'stderr', data: Uint8Array): Promise<void>;
  printMessage(line: string): void;
}

export function createTaskOutputWriter(interrupts: InterruptSignalListener): TaskOutputWriter {
  let isClosed = false;
  // In raw mode, a newline needs an explicit carriage return.
  const printMessage = (line: string) =>
    void process.stderr.write(`mesoctl: ${escapeControls(line)}${process.stdin.isRaw ? '\r' : ''}\n`);
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (!isClosed && error.code !== 'EPIPE') printMessage(stdoutWriteError(error).message);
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
    printMessage,
  };
}
