/**
 * Confirmation dialog that names the targets of a change and the cluster. Irreversible changes require typing a name.
 * Errors and their suggestions appear in the dialog; success is reported in the page's status line.
 */
import { type FormEvent, type ReactNode, useEffect, useId, useRef, useState } from 'react';
import { formatCount } from '../../../base/text/format.js';
import { formatRequestError } from '../live/hooks.js';
import { type RequiredPermission, usePermissionDeniedReason } from '../shell/account.js';
import { showActionResult } from '../shell/page.js';
import { EquivalentCommand } from './equivalent-command.js';
import { SeverityGlyph } from './state.js';

const MAX_NAMES = 10;

interface ConfirmDialogProps {
  /** The question to confirm, such as `Kill 31 tasks on prod?` */
  readonly title: string;
  readonly children?: ReactNode;
  /** Names of the affected items. The first ten are listed. */
  readonly names?: readonly string[];
  /** Text that the user must type to confirm an irreversible change. */
  readonly typed?: string;
  /** The permission that the change requires. Defaults to `deploy`. */
  readonly permission?: RequiredPermission;
  /** The CLI command that makes the same change. It must not contain a secret. */
  readonly command?: string | undefined;
  /** Label of the confirm button, such as `Kill 31 tasks`. */
  readonly action: string;
  readonly isNonDestructive?: boolean;
  /** Disables the confirm button, for example while the plan is loading. */
  readonly isDisabled?: boolean;
  /** Performs the change. Resolves to a one-line success message. */
  readonly onConfirm: () => Promise<string>;
  readonly onClose: () => void;
}

export function ConfirmDialog({
  title,
  children,
  names = [],
  typed,
  permission,
  command,
  action,
  isNonDestructive,
  isDisabled = false,
  onConfirm,
  onClose,
}: ConfirmDialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const heading = useId();
  const [word, setWord] = useState('');
  const [isBusy, setBusy] = useState(false);
  const [errorText, setErrorText] = useState('');
  useEffect(() => dialog.current?.showModal(), []);
  const deniedReason = usePermissionDeniedReason(permission);
  const act = async () => {
    setBusy(true);
    setErrorText('');
    try {
      showActionResult(await onConfirm());
      dialog.current?.close();
    } catch (error) {
      setErrorText(formatRequestError(error));
      setBusy(false);
    }
  };
  const onSubmit = (event: FormEvent) => {
    event.preventDefault();
    void act();
  };
  return (
    <dialog ref={dialog} aria-labelledby={heading} onClose={onClose}>
      <form onSubmit={onSubmit}>
        <h2 id={heading}>{title}</h2>
        {children}
        <Names names={names} />
        {typed !== undefined && (
          <label>
            Type <code>{typed}</code> to confirm
            <input
              value={word}
              onChange={(event) => setWord(event.target.value)}
              autoComplete="off"
              spellCheck={false}
            />
          </label>
        )}
        {command !== undefined && <EquivalentCommand command={command} />}
        <div role="alert">
          {(errorText || deniedReason) !== '' && (
            <p className="error">
              <SeverityGlyph severity="bad" />
              {errorText || deniedReason}
            </p>
          )}
        </div>
        <div className="actions">
          <button type="button" className="btn" onClick={() => dialog.current?.close()}>
            {isBusy ? 'Close' : 'Cancel'}
          </button>
          <button
            type="submit"
            className={isNonDestructive === true ? 'btn main' : 'btn danger'}
            disabled={isBusy || isDisabled || deniedReason !== '' || (typed !== undefined && word !== typed)}
          >
            {isBusy ? 'Working…' : action}
          </button>
        </div>
      </form>
    </dialog>
  );
}

function Names({ names }: { readonly names: readonly string[] }) {
  if (names.length === 0) return null;
  const more = names.length - MAX_NAMES;
  return (
    <ul className="names">
      {names.slice(0, MAX_NAMES).map((name) => (
        <li key={name} className="id">
          {name}
        </li>
      ))}
      {more > 0 && <li className="muted">and {formatCount(more)} more</li>}
    </ul>
  );
}
