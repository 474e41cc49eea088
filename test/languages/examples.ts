/** Runs the built example frameworks. */
import { userInfo } from 'node:os';
import { execa } from 'execa';
import { cleanEnvironment } from '../harness/cluster.mjs';
import type { Language, Program } from './languages.js';

export interface Example {
  readonly language: Language;
  readonly program: Program;
}

export interface Outcome {
  /** Exit status. Undefined if the process was killed, for example at the deadline. */
  readonly status: number | undefined;
  /** Lines of stdout, sorted because tasks finish in any order. The final summary line sorts first. */
  readonly lines: readonly string[];
  readonly stderr: string;
}

const RUN_DEADLINE_MS = 240_000;

export async function run(
  { program }: Example,
  args: readonly string[],
  more: { readonly token?: string; readonly signal?: AbortSignal } = {},
): Promise<Outcome> {
  const inherited = Object.entries(cleanEnvironment()).filter(([name]) => !/_proxy$|^FRAMEWORK_TOKEN$/i.test(name));
  const env = {
    ...Object.fromEntries(inherited),
    LC_ALL: 'C.UTF-8',
    USER: userInfo().username,
    ...(more.token === undefined ? {} : { FRAMEWORK_TOKEN: more.token }),
    ...program.env,
  };
  const { exitCode, stdout, stderr } = await execa(program.command, [...program.args, ...args], {
    env,
    extendEnv: false,
    reject: false,
    timeout: RUN_DEADLINE_MS,
    ...(more.signal === undefined ? {} : { cancelSignal: more.signal }),
  });
  return { status: exitCode, lines: stdout === '' ? [] : stdout.split('\n').sort(), stderr };
}

/** Runs `act` on all examples concurrently. The error lists the failure of each language. */
export async function withEach(examples: readonly Example[], act: (example: Example) => Promise<void>): Promise<void> {
  if (examples.length === 0) throw new Error('no example was built');
  const results = await Promise.allSettled(examples.map(act));
  const failures = results.flatMap((result, at) =>
    result.status === 'rejected' ? [`${examples[at]?.language.name}: ${result.reason}`] : [],
  );
  if (failures.length > 0) throw new Error(failures.join('\n'));
}
