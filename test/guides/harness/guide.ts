/**
 * Follows a page of the manual on simulated machines, and compares the output of each command with the page. Under
 * `npm run manual:record`, it writes the output into the page instead.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { projectRoot } from '../../harness/process.mjs';
import { Lab, type Result } from './lab.js';
import type { ExtraImages } from './mirror.js';
import { linesOf, matches, select } from './output.js';
import { type Command, parsePage, type ShownOutput, withOutputs } from './page.js';

export interface GuideOptions {
  /** Builds the images that the mirror serves in addition to the stand-ins. */
  readonly images?: () => Promise<ExtraImages>;
  /** Runs first, and starts the servers or installs the programs that the guide needs. */
  readonly prepare?: (lab: Lab) => unknown;
  /** Commands with prompts, which create what the guide says must already exist. */
  readonly setup?: string;
  /** Checks more than the page shows, after its last command. */
  readonly verify?: (lab: Lab) => unknown;
  /** Matches text that may differ between runs, anywhere on the page. */
  readonly varies?: readonly RegExp[];
}

const IS_RECORDING = process.env.MESOCTL_RECORD_MANUAL === '1';
const REPEAT_DEADLINE_MS = 90_000;
/** How long the recorder waits for the output on the page to appear, before it replaces that output. */
const RECORD_DEADLINE_MS = 15_000;
/** A long wait repeats its command less often, which leaves the CPU to what it waits for. */
const REPEAT_INTERVALS_MS = { first: 500, step: 250, last: 2500 };
const GUIDE_TIMEOUT_MS = 900_000;
/** These commands change nothing, and show a state that may arise a moment later. */
const READ_ONLY =
  /^(mesoctl (why|usage|top --once|[a-z]+ (list|show|logs|history|queue|backups|files))|curl|cat|grep|dig|getent)\b/;

/** `page` is a path relative to docs/. */
export function testGuide(page: string, { images, prepare, setup = '', varies = [], verify }: GuideOptions = {}): void {
  const path = join(projectRoot, 'docs', page);
  let lab: Lab | undefined;
  afterAll(() => lab?.stop());
  test(`the commands of ${page} print what the page shows`, { timeout: GUIDE_TIMEOUT_MS }, async () => {
    const markdown = readFileSync(path, 'utf8');
    const steps = parsePage(markdown);
    lab = new Lab();
    await lab.start(await images?.());
    for (const step of steps) if (step.kind === 'command') lab.machine(step.machine);
    await prepare?.(lab);
    await lab.run(setup);
    const run = new GuideRun(lab);
    try {
      for (const step of steps) {
        if (step.kind === 'command') await run.follow({ ...step, varies: [...step.varies, ...varies] });
        else if (step.kind === 'file') await lab.saveFile(step.name, step.content);
        else if (step.kind === 'power-off') await lab.machine(step.machine).shell.stop();
        else lab.powerOn(step.machine);
      }
    } finally {
      // If one output has changed, all are replaced, so that the IDs on the page come from one run.
      if (run.hasChanges && readFileSync(path, 'utf8') === markdown)
        writeFileSync(path, withOutputs(markdown, run.outputs));
    }
    expect(run.failures.join('\n'), 'the commands that failed').toBe('');
    const isUnedited = [markdown, withOutputs(markdown, run.outputs)].includes(readFileSync(path, 'utf8'));
    expect(isUnedited, 'the page was not edited during its test').toBe(true);
    await verify?.(lab);
  });
}

class GuideRun {
  /** While recording, the output for each command, and the failures that did not stop the run. */
  readonly outputs = new Map<ShownOutput, string[]>();
  readonly failures: string[] = [];
  hasChanges = false;

  constructor(private readonly lab: Lab) {}

  async follow(command: Command): Promise<void> {
    const { machine, shown, text } = command;
    const result = await this.#repeat(command);
    const actual = linesOf(result.output);
    const failure = findFailure(command, result);
    const title = `${machine}# ${text}`;
    if (failure !== undefined) this.failures.push(`${title}\n${failure}:\n${actual.slice(-8).join('\n')}`);
    if (failure !== undefined && !IS_RECORDING)
      throw new Error(`${title}\n${failure}:\n${result.output}\n${this.lab.logs()}`);
    if (shown === undefined) return;
    const selected = select(shown.lines, actual, command);
    this.outputs.set(shown, selected);
    if (matches(shown.lines, actual, command)) return;
    if (IS_RECORDING) this.hasChanges = true;
    else {
      const differing = selected.filter((line) => !shown.lines.some((other) => matches([other], [line], command)));
      const parts = [
        `These lines are not on the page:`,
        ...differing,
        'The page shows:',
        ...shown.lines,
        'The whole output:',
        ...actual,
      ];
      throw new Error(
        `${title} (line ${shown.start}) printed other output. If that is right, run npm run manual:record.\n${parts.join('\n')}`,
      );
    }
  }

  /** Runs a command. It repeats the command until its result is the expected one, if repeating it is safe. */
  async #repeat(command: Command): Promise<Result> {
    const { shown, text, until } = command;
    const isRepeatable = until !== undefined || READ_ONLY.test(text);
    const startedMs = performance.now();
    const { first, last, step } = REPEAT_INTERVALS_MS;
    for (let intervalMs = first; ; intervalMs = Math.min(intervalMs + step, last)) {
      const result = await this.lab.execute(command);
      const waitedMs = performance.now() - startedMs;
      const isShown = shown === undefined || matches(shown.lines, linesOf(result.output), command);
      const isRecorded = IS_RECORDING && (shown?.lines.length === 0 || waitedMs > RECORD_DEADLINE_MS);
      const isDone = (isShown || isRecorded) && findFailure(command, result) === undefined;
      if (isDone || !isRepeatable || waitedMs > REPEAT_DEADLINE_MS) return result;
      await sleep(intervalMs);
    }
  }
}

function findFailure(command: Command, { output, status }: Result): string | undefined {
  if (command.status !== 'any' && status !== command.status)
    return `exited with ${status} instead of ${command.status}`;
  if (command.until?.test(output) === false) return `never printed ${command.until}`;
  return undefined;
}
