// Loaded with `--import FILE?dir=DIR&name=NAME`. Each SIGUSR2 writes the CPU profile since the previous one to
// DIR/NAME.cpuprofile. A master passes this module on to its scheduler, which inherits neither flags nor environment.
import childProcess from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';

const url = new URL(import.meta.url);
const path = join(url.searchParams.get('dir'), `${url.searchParams.get('name')}.cpuprofile`);

if (isMainThread) {
  const session = new Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.setSamplingInterval', { interval: 2000 });
  session.post('Profiler.start');
  process.on('SIGUSR2', () => {
    session.post('Profiler.stop', (_, { profile }) => writeFileSync(`${path}.part`, JSON.stringify(profile)));
    session.post('Profiler.start');
    renameSync(`${path}.part`, path);
  });

  url.searchParams.set('name', 'scheduler');
  const { spawn } = childProcess;
  childProcess.spawn = (command, args, options) => {
    const isScheduler = args.some((arg) => arg.includes('services-worker'));
    const at = args.indexOf(process.execPath) + 1;
    return spawn(command, isScheduler ? args.toSpliced(at, 0, `--import=${url}`) : args, options);
  };
  syncBuiltinESMExports();
}
