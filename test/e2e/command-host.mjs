// Runs many commands of the built command line in one process. The parent is CommandHost in cli-process.ts.
// Each command goes through the real entry point, dist/cli/start.cjs, but sees a `process` object of its own: its arguments,
// environment, standard streams and exit status. Usage: node command-host.mjs INSTALLATION_ROOT
import { AsyncLocalStorage } from 'node:async_hooks';
import { Console } from 'node:console';
import { EventEmitter } from 'node:events';
import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { pathToFileURL } from 'node:url';

const root = process.argv[2];
const hostProcess = process;
const hostConsole = console;
const current = new AsyncLocalStorage();
Object.defineProperty(globalThis, 'process', { get: () => current.getStore()?.process ?? hostProcess });
Object.defineProperty(globalThis, 'console', { get: () => current.getStore()?.console ?? hostConsole });

const { start } = await import(pathToFileURL(join(root, 'dist/cli/start.cjs')).href);

function collectInto(chunks) {
  return new Writable({
    write(chunk, _encoding, done) {
      chunks.push(chunk);
      done();
    },
  });
}

function createGlobals({ id, args, env }) {
  const output = { stdout: [], stderr: [] };
  const [stdout, stderr] = [collectInto(output.stdout), collectInto(output.stderr)];
  const events = new EventEmitter();
  const own = {
    argv: [hostProcess.execPath, join(root, 'bin/run.js'), ...args],
    env,
    exitCode: undefined,
    stdin: Readable.from([]),
    stdout,
    stderr,
    exit(status = own.exitCode ?? 0) {
      const text = (name) => Buffer.concat(output[name]).toString('utf8');
      hostProcess.send({ id, status, stdout: text('stdout'), stderr: text('stderr') });
    },
  };
  for (const name of ['on', 'once', 'off', 'addListener', 'removeListener']) own[name] = events[name].bind(events);
  const process = new Proxy(own, { get: (_, name) => (name in own ? own[name] : hostProcess[name]) });
  return { process, console: new Console({ stdout, stderr }) };
}

hostProcess.on('message', (command) => current.run(createGlobals(command), start));
hostProcess.on('disconnect', () => hostProcess.exit());
