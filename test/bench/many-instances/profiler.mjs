// Loaded with `--import FILE?dir=DIR`. Each SIGUSR2 writes the CPU profile since the previous one to
// DIR/PID.cpuprofile. A master passes this module on to its scheduler.
import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { passToScheduler } from './pass-to-scheduler.mjs';

const url = new URL(import.meta.url);
const path = join(url.searchParams.get('dir'), `${process.pid}.cpuprofile`);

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

  passToScheduler(url);
}
