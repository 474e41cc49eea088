// A vitest reporter that turns what vitest reports into the plain results of results.mjs. It prints nothing.
import { relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { NO_TIER } from './results.mjs';

const MAX_STACK_FRAMES = 3;
const SETUP_SUFFIX = '(setup or teardown)';
const MAX_OUTPUT_CHARS = 4000;

/** Identifies a file's results. Two tiers of one run may have the same file, and one result must not replace the other. */
function keyOf({ tier, path }) {
  return `${tier} ${path}`;
}

export class Collector {
  /** Results of the current run, by `keyOf`. */
  files = new Map();
  #root;
  #listener;
  /** The end of what each running test wrote to the console, by test id. */
  #output = new Map();

  /** `listener.onTest(path, test, seconds)` is called when a test finishes, and `listener.onFile(file)` when a file does. */
  constructor(root, listener) {
    this.#root = root;
    this.#listener = listener;
  }

  onTestRunStart() {
    this.files = new Map();
  }

  onUserConsoleLog({ taskId, content }) {
    this.#output.set(taskId, `${this.#output.get(taskId) ?? ''}${content}`.slice(-MAX_OUTPUT_CHARS));
  }

  onTestCaseResult(test) {
    const seconds = (test.diagnostic()?.duration ?? 0) / 1000;
    this.#listener.onTest(this.#pathOf(test.module.moduleId), this.#resultOf(test), seconds);
  }

  onTestModuleEnd(module) {
    const file = this.#fileResultOf(module);
    this.files.set(keyOf(file), file);
    // A file that fails to load has no test case that could report the error.
    for (const result of file.tests.filter(({ name }) => name.endsWith(SETUP_SUFFIX)))
      this.#listener.onTest(file.path, result, 0);
    this.#listener.onFile?.(file);
  }

  onTestRunEnd(modules, unhandledErrors, reason) {
    if (reason === 'interrupted') return;
    for (const module of modules) {
      const file = this.#fileResultOf(module);
      if (this.files.has(keyOf(file))) continue;
      file.tests.push(failure('(worker)', 'The worker exited before the file had finished.'));
      this.files.set(keyOf(file), file);
    }
    for (const error of unhandledErrors) {
      const path = error.VITEST_TEST_PATH === undefined ? '(no file)' : this.#pathOf(error.VITEST_TEST_PATH);
      const known = this.files.values().find((file) => file.path === path);
      const file = known ?? { tier: NO_TIER, path, seconds: 0, cpuSeconds: 0, tests: [] };
      this.files.set(keyOf(file), file);
      file.tests.push(failure('(unhandled error)', this.#describe(error)));
    }
  }

  #pathOf(file) {
    return relative(this.#root, file);
  }

  #fileResultOf(module) {
    const tests = [...module.children.allTests()]
      .filter((test) => !isFilteredOut(test))
      .map((test) => this.#resultOf(test));
    for (const suite of [module, ...module.children.allSuites()])
      for (const error of suite.errors())
        tests.push(failure(`${suite.fullName ?? ''} ${SETUP_SUFFIX}`.trimStart(), this.#describe(error)));
    const { collectDuration, duration } = module.diagnostic();
    return {
      tier: module.project.name,
      path: this.#pathOf(module.moduleId),
      seconds: (collectDuration + duration) / 1000,
      cpuSeconds: module.meta().cpuSeconds ?? 0,
      tests,
    };
  }

  #resultOf(test) {
    const { state, errors = [], note = '' } = test.result();
    const base = { name: test.fullName };
    if (state === 'passed')
      return {
        ...base,
        state,
        detail: test
          .annotations()
          .map(({ message }) => message)
          .join('; '),
      };
    if (state !== 'failed') return { ...base, state: 'skipped', detail: note };
    const output = this.#output.has(test.id) ? [`console output:\n${this.#output.get(test.id)}`] : [];
    return { ...base, state, detail: [...errors.map((error) => this.#describe(error)), ...output].join('\n') };
  }

  #describe(error) {
    if (typeof error !== 'object' || error === null) return String(error);
    // Vitest parses the stack of a test's error, but not that of an unhandled one.
    const frames =
      error.stacks?.map(({ file, line }) => `at ${this.#pathOf(file)}:${line}`) ??
      error.stack?.match(/(?<=^ +)at .*/gm) ??
      [];
    const parts = [error.message, error.diff ?? [], ...frames.slice(0, MAX_STACK_FRAMES)];
    if (error.cause !== undefined) parts.push(`caused by: ${this.#describe(error.cause)}`);
    return stripVTControlCharacters(parts.flat().join('\n'));
  }
}

/** Vitest reports the tests that `-t` excludes as skipped. */
function isFilteredOut(test) {
  const pattern = test.project.config.testNamePattern ?? test.project.globalConfig.testNamePattern;
  return (
    pattern !== undefined && test.result().state === 'skipped' && !pattern.test(test.fullName.replaceAll(' > ', ' '))
  );
}

function failure(name, detail) {
  return { name, state: 'failed', detail };
}
