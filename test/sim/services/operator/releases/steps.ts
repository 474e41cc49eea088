/** Shorthands for scenarios that are written by hand. */
import { PLAIN_POLICY, type Policy, type Program, type Scenario, type Service, type Step } from './scenario.js';

export const SETTLE: Step = { do: 'settle' };
export const deploy = (thenSeconds = 0): Step => ({ do: 'deploy', force: true, thenSeconds });
export const edit = (service: Service, program: Program = 'good'): Step => ({ do: 'edit', service, program });
export const upgrade = (service: Service, program: Program = 'good'): Step => ({
  do: 'edit',
  service,
  program,
  risky: true,
});

/** The steps follow a first release that has succeeded. */
export function after(steps: readonly Step[], policy: Partial<Policy> = {}): Scenario {
  return { policy: { ...PLAIN_POLICY, ...policy }, steps: [deploy(), SETTLE, ...steps] };
}
