// Types of case-runner.mjs.
export interface CaseResult {
  readonly name: string;
  readonly note?: string;
  /** The message and stack of the failure. Undefined if the case passed. */
  readonly error?: string;
}

export class CaseRunner {
  constructor(print?: (line: string) => void);
  readonly names: readonly string[];
  add(name: string, run: () => unknown, options: { readonly deadlineMs: number }): void;
  addTeardown(run: () => unknown): void;
  run(selectedNames?: readonly string[]): Promise<string[]>;
}

export function parseResult(line: string): CaseResult | undefined;
