// An executor that runs each task's data as a shell command, and returns its output. See ../README.md.
import { exec } from 'node:child_process';
import { promisify } from 'node:util';
import { Executor } from 'mesoctl/client';

const executor = new Executor();
const children = new WeakMap();

for await (const { type, task, data } of executor) {
  if (type === 'LAUNCH') {
    task.running();
    const run = promisify(exec)(String(task.data), { encoding: 'buffer', maxBuffer: 2 ** 24 });
    children.set(task, run.child);
    void run.then(({ stdout }) => task.finish(stdout)).catch(task.fail);
  } else if (type === 'KILL') {
    task.killed();
    children.get(task).kill('SIGKILL');
  } else executor.message(data);
}
