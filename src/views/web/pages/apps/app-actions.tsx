/** Buttons and confirmation dialogs for app changes. The page's subscription shows their progress. */
import { type ComponentProps, useState } from 'react';
import { appChangeOutcome, appChangeWords, MOST_INSTANCES } from '../../../facts/change-words.js';
import type { AppChange, AppRow, AppVersion, RolloutStep } from '../../../facts/service-rows.js';
import type { AppPart } from '../../apps-protocol.js';
import { ask } from '../../live/hooks.js';
import { AskingButton, QuestionButton } from '../../parts/asking-button.js';
import { Question } from '../../parts/question.js';

interface AppProps {
  readonly row: AppRow;
  readonly part: AppPart;
  readonly cluster: string;
}

async function change(app: string, wanted: AppChange): Promise<string> {
  await ask({ ask: 'changeApp', app, change: wanted });
  return appChangeOutcome(app, wanted);
}

export function AppActions({ row, part, cluster }: AppProps) {
  const { key, state, wanted } = row;
  if (state === 'deleting') return null;
  const restart = appChangeWords(row, { action: 'restart', force: false });
  const deletion = appChangeWords(row, { action: 'delete' });
  return (
    <>
      <QuestionButton name="Scale…">
        {(onClose) => <ScaleQuestion row={row} isLocked={part.isLocked} cluster={cluster} onClose={onClose} />}
      </QuestionButton>
      {wanted > 0 && (
        <QuestionButton name="Restart…">
          {(onClose) => (
            <ForcibleQuestion
              title={`${restart.what} on ${cluster}?`}
              action="Restart it"
              isLocked={part.isLocked}
              onYes={(force) => change(key, { action: 'restart', force })}
              onClose={onClose}
            >
              <p>{restart.about}</p>
            </ForcibleQuestion>
          )}
        </QuestionButton>
      )}
      <AskingButton
        name="Delete…"
        title={`${deletion.what} on ${cluster}?`}
        typed={key.slice(1)}
        action="Delete the app"
        onYes={() => change(key, { action: 'delete' })}
      >
        <p>{deletion.about}</p>
      </AskingButton>
    </>
  );
}

interface ForcibleQuestionProps extends Omit<ComponentProps<typeof Question>, 'onYes'> {
  /** Whether a deployment is in progress. If so, this change is rejected unless it is forced. */
  readonly isLocked: boolean;
  readonly onYes: (force: boolean) => Promise<string>;
}

function ForcibleQuestion({ isLocked, onYes, children, ...question }: ForcibleQuestionProps) {
  const [isForced, setForced] = useState(false);
  return (
    <Question {...question} onYes={() => onYes(isForced)}>
      <div className="fields">
        {children}
        {isLocked && (
          <label>
            <input type="checkbox" checked={isForced} onChange={(event) => setForced(event.target.checked)} /> End the
            change that is under way
          </label>
        )}
      </div>
    </Question>
  );
}

interface ScaleQuestionProps {
  readonly row: AppRow;
  readonly isLocked: boolean;
  readonly cluster: string;
  readonly onClose: () => void;
}

function ScaleQuestion({ row: { key, wanted }, isLocked, cluster, onClose }: ScaleQuestionProps) {
  const [text, setText] = useState(String(wanted));
  const instances = Number(text);
  return (
    <ForcibleQuestion
      title={`Scale ${key} on ${cluster}?`}
      action={text !== '' && instances === 0 ? 'Suspend it' : 'Scale it'}
      isHarmless={instances >= wanted}
      isLocked={isLocked}
      onYes={(force) => change(key, { action: 'scale', instances, force })}
      onClose={onClose}
    >
      <label>
        Instances
        <input
          type="number"
          required
          min={0}
          max={MOST_INSTANCES}
          value={text}
          onChange={(event) => setText(event.target.value)}
        />
      </label>
    </ForcibleQuestion>
  );
}

interface RollBackProps extends AppProps {
  readonly version: AppVersion;
}

export function RollBack({ row, part, cluster, version: { version } }: RollBackProps) {
  const from = part.versions[0]?.version ?? '';
  const back = { action: 'rollback', version, from } as const;
  const { about, what } = appChangeWords(row, { ...back, force: false });
  return (
    <QuestionButton name="Bring back…">
      {(onClose) => (
        <ForcibleQuestion
          title={`${what} on ${cluster}?`}
          action="Bring it back"
          isLocked={part.isLocked}
          onYes={(force) => change(row.key, { ...back, force })}
          onClose={onClose}
        >
          <p>{about}</p>
        </ForcibleQuestion>
      )}
    </QuestionButton>
  );
}

/** Buttons that promote, pause, resume or abort a rollout. */
export function RolloutSteps({ row, steps }: { readonly row: AppRow; readonly steps: readonly RolloutStep[] }) {
  return steps.map((step) => {
    const { about, name, what } = appChangeWords(row, { action: step });
    return (
      <AskingButton
        key={step}
        name={`${name}…`}
        title={`${what}?`}
        action={name}
        isHarmless={step !== 'abort'}
        onYes={() => change(row.key, { action: step })}
      >
        <p>{about}</p>
      </AskingButton>
    );
  });
}
