import childProcess from 'node:child_process';
import { syncBuiltinESMExports } from 'node:module';

/** Makes this master load the module `url` into its scheduler, which inherits neither flags nor environment. */
export function passToScheduler(url) {
  const { spawn } = childProcess;
  childProcess.spawn = (command, args, options) => {
    const isScheduler = args.some((arg) => arg.includes('services-worker'));
    const at = args.indexOf(process.execPath) + 1;
    return spawn(command, isScheduler ? args.toSpliced(at, 0, `--import=${url}`) : args, options);
  };
  syncBuiltinESMExports();
}
