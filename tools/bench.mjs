// `npm run bench -- NAME [ARGUMENT...]` runs a benchmark of test/bench. Without a name, it lists them.
import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import { BENCHMARKS } from '../test/bench/benchmarks.mjs';

const [name, ...args] = process.argv.slice(2);

if (name === undefined || name === '--help') {
  console.log(
    'Usage: npm run bench -- NAME [ARGUMENT...]\nThe header of test/bench/NAME.ts describes the arguments.\n',
  );
  for (const [key, { summary }] of Object.entries(BENCHMARKS)) console.log(`  ${key.padEnd(22)}${summary}`);
} else if (Object.hasOwn(BENCHMARKS, name)) {
  const { nodeFlags = [] } = BENCHMARKS[name];
  const child = spawn(process.execPath, [...nodeFlags, '--import', 'tsx', `test/bench/${name}.ts`, ...args], {
    cwd: fileURLToPath(new URL('..', import.meta.url)),
    stdio: 'inherit',
  });
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  child.on('exit', (status, signal) => {
    process.exitCode = status ?? 128 + constants.signals[signal];
  });
} else {
  console.error(`Cannot run "${name}", because no benchmark has that name. \`npm run bench\` lists them.`);
  process.exitCode = 2;
}
