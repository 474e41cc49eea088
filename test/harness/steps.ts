/** Tests that share one cluster and build on each other. */
import { type TestContext, type TestOptions, test } from 'vitest';

/** A string that the body returns is reported with the test, for example a measured time. */
export type StepBody = (context: TestContext) => unknown;
export type Step = (title: string, body: StepBody, options?: TestOptions) => void;

/** Returns a function that declares the steps of one scenario. After a step fails, the remaining steps are skipped. */
export function createSteps(): Step {
  let failedStep: string | undefined;
  return (title, body, options = {}) =>
    test(title, options, async (context) => {
      context.skip(failedStep !== undefined, `the step "${failedStep}" failed`);
      context.onTestFailed(() => {
        failedStep = title;
      });
      const note = await body(context);
      if (typeof note === 'string') await context.annotate(note);
    });
}
