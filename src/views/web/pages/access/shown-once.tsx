/**
 * Shows a new token once. The token lives only in the state of these components, and is gone when their dialog closes.
 * It must never reach the status line, the URL or the browser's storage.
 */
import './access.css';
import { type ReactNode, useEffect, useId, useRef, useState } from 'react';
import type { IssuedToken } from '../../access-protocol.js';
import { CopyButton } from '../../components/copy.js';

interface ShownOnce<Result> {
  /** The result, from the moment that the form has closed. */
  readonly shown: Result | undefined;
  readonly setResult: (result: Result) => void;
  /** Pass it to the form's dialog. It calls `onClose` if the form has produced no result. */
  readonly onFormClose: () => void;
}

/** Lets a second dialog follow a form, to show the form's result. */
export function useShownOnce<Result>(onClose: () => void): ShownOnce<Result> {
  const pending = useRef<Result>(undefined);
  const [shown, setShown] = useState<Result>();
  return {
    shown,
    setResult(result) {
      pending.current = result;
    },
    onFormClose: () => (pending.current === undefined ? onClose() : setShown(pending.current)),
  };
}

interface ResultDialogProps {
  readonly title: string;
  readonly children?: ReactNode;
  readonly onClose: () => void;
}

export function ResultDialog({ title, children, onClose }: ResultDialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const heading = useId();
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} aria-labelledby={heading} onClose={onClose}>
      <h2 id={heading}>{title}</h2>
      {children}
      <div className="actions">
        <button type="button" className="btn" onClick={() => dialog.current?.close()}>
          Done
        </button>
      </div>
    </dialog>
  );
}

export function Copyable({ text, name }: { readonly text: string; readonly name: string }) {
  return (
    <div className="copyable">
      <code>{text}</code>
      <CopyButton className="btn main" text={text} name={name} />
    </div>
  );
}

/** `children` precede the token. */
export function TokenDialog({ token, children, ...dialog }: ResultDialogProps & { readonly token: IssuedToken }) {
  return (
    <ResultDialog {...dialog}>
      {children}
      <p>
        <b>Copy the token now. It is shown only once.</b> {token.validity}
      </p>
      <Copyable text={token.secret} name="Copy token" />
      <p>
        To sign in as {token.user}, paste it on the sign-in page, or at the prompt of <code>mesoctl login</code>.
      </p>
      {token.notes.map((note) => (
        <p key={note} className="hint">
          {note}
        </p>
      ))}
    </ResultDialog>
  );
}
