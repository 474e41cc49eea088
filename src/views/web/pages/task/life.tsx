/** Timeline of a task's states, with the start time and duration of each. */
import { formatAge, formatClock, formatSpan } from '../../../../base/text/format.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { useTicking } from '../../live/age.js';
import { masterNow } from '../../live/hooks.js';
import { Mark, stateWord } from '../../parts/state.js';
import type { Severity } from '../../protocol.js';
import { stepsOf } from './life-steps.js';
import type { TaskDetail, TaskFacts } from './task-facts.js';

interface LifeProps {
  readonly facts: TaskFacts;
  readonly detail: TaskDetail | undefined;
  readonly severity: Severity;
}

export function Life({ facts, detail, severity }: LifeProps) {
  const steps = stepsOf(facts, detail?.statuses ?? []);
  return (
    <ol className="steps" aria-label="Life">
      {steps.map((step, index) => {
        const isLast = index === steps.length - 1;
        const isEnd = isTerminal(step.state);
        const kind = isEnd ? `end ${severity}` : step.state === 'TASK_RUNNING' ? 'long' : '';
        const health = step.healthy === null || isEnd ? '' : step.healthy ? ', healthy' : ', unhealthy';
        return (
          <li key={`${step.state} ${step.at}`} className={kind}>
            <Mark severity={isLast ? severity : 'normal'}>
              <b>{`${stateWord(step.state)}${health}`}</b>
            </Mark>
            <span>{formatClock(step.at)}</span>
            {!isEnd && <Lasted from={step.at} until={steps[index + 1]?.at} />}
          </li>
        );
      })}
    </ol>
  );
}

function Lasted({ from, until }: { readonly from: number; readonly until: number | undefined }) {
  const text = useTicking(() =>
    until === undefined ? formatAge(masterNow() - from) : formatSpan(1000 * (until - from)),
  );
  return <span className="u">{text}</span>;
}
