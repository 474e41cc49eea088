// Runs test cases inside the guest, where vitest would take ten times longer to start. It prints one result line for
// each case, and guest.test.ts reports these lines as tests on the host.
import { messageAndCause } from '../harness/failure.mjs';

const TEARDOWN_DEADLINE_MS = 300_000;
const RESULT_MARKER = '@result ';

export class CaseRunner {
  /** Cases and teardowns in the order in which they run. A teardown has no name. */
  #entries = [];
  #print;

  constructor(print = console.log) {
    this.#print = print;
  }

  get names() {
    return this.#entries.flatMap(({ name }) => name ?? []);
  }

  /** Adds a case. A string that `run` resolves with is reported as the note of the case. */
  add(name, run, { deadlineMs }) {
    if (this.names.includes(name)) throw new Error(`Two guest cases have the name "${name}".`);
    this.#entries.push({ name, run, deadlineMs });
  }

  /** Adds a function that runs after the cases added so far, even if they failed or were not selected. */
  addTeardown(run) {
    this.#entries.push({ run, deadlineMs: TEARDOWN_DEADLINE_MS });
  }

  /** Runs the selected cases sequentially. Resolves with the errors of the teardowns. */
  async run(selectedNames = this.names) {
    const teardownErrors = [];
    for (const { name, run, deadlineMs } of this.#entries) {
      if (name !== undefined && !selectedNames.includes(name)) continue;
      const outcome = await attempt(run, deadlineMs);
      if (name !== undefined) this.#print(`${RESULT_MARKER}${JSON.stringify({ name, ...outcome })}`);
      else if (outcome.error !== undefined) teardownErrors.push(outcome.error);
    }
    return teardownErrors;
  }
}

/** Returns `{ name, note?, error? }` for a result line, and undefined for any other output. */
export function parseResult(line) {
  // Output of another process that lacks a final newline can precede the marker.
  const start = line.indexOf(RESULT_MARKER);
  return start < 0 ? undefined : JSON.parse(line.slice(start + RESULT_MARKER.length));
}

async function attempt(run, deadlineMs) {
  let timer;
  const timeout = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`Timed out after ${deadlineMs} ms.`)), deadlineMs);
  });
  try {
    const note = await Promise.race([run(), timeout]);
    return typeof note === 'string' ? { note } : {};
  } catch (error) {
    return { error: messageAndCause(error) };
  } finally {
    clearTimeout(timer);
  }
}
