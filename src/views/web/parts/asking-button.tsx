/** Buttons that open a confirmation dialog before making a change. */
import { type ComponentProps, type ReactNode, useState } from 'react';
import { type Takes, useBan } from '../shell/account.js';
import { Question } from './question.js';

interface AskingButtonProps extends Omit<ComponentProps<typeof Question>, 'onClose'> {
  /** The button's label, with an ellipsis to indicate that a dialog follows: `Kill…` */
  readonly name: string;
}

export function AskingButton({ name, ...question }: AskingButtonProps) {
  return (
    <QuestionButton name={name} takes={question.takes}>
      {(onClose) => <Question {...question} onClose={onClose} />}
    </QuestionButton>
  );
}

interface QuestionButtonProps {
  readonly name: string;
  readonly takes?: Takes | undefined;
  /** Renders the dialog. It is mounted only while open, so its form state resets when it closes. */
  readonly children: (onClose: () => void) => ReactNode;
}

export function QuestionButton({ name, takes, children }: QuestionButtonProps) {
  const [isAsked, setAsked] = useState(false);
  const ban = useBan(takes);
  return (
    <>
      <button type="button" className="btn" disabled={ban !== ''} title={ban} onClick={() => setAsked(true)}>
        {name}
      </button>
      {isAsked && children(() => setAsked(false))}
    </>
  );
}
