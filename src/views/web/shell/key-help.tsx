/** Dialog that lists the keyboard shortcuts, with an accessibility switch that disables single-key shortcuts. */
import { useEffect, useRef, useState } from 'react';
import { navRoutesOf } from '../routes.js';
import { useSession } from './account.js';
import { areShortcutsEnabled, setShortcutsEnabled } from './keys.js';

const KEYS: readonly (readonly [keys: string, does: string])[] = [
  ['/', 'search'],
  ['j k', 'next or previous row'],
  ['Enter', 'open the row'],
  ['x', 'mark the row'],
  ['f', 'focus the filter'],
  ['[ ]', 'previous or next tab'],
  ['.', 'focus the row or page actions'],
  ['p', 'pause or resume updates'],
  ['y', 'copy the equivalent CLI command'],
  ['m', 'switch to another master when disconnected'],
  ['Esc', 'leave a field or close a dialog'],
  ['?', 'show this help'],
];

export function KeyHelp({ onClose }: { readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isOn, setOn] = useState(areShortcutsEnabled);
  useEffect(() => dialog.current?.showModal(), []);
  const pages = navRoutesOf(useSession()).map(({ nav }) => [`g ${nav.goKey}`, nav.name] as const);
  return (
    <dialog ref={dialog} aria-label="Keyboard shortcuts" onClose={onClose}>
      <h2>Keyboard shortcuts</h2>
      <dl className="keylist">
        {[...KEYS, ...pages].map(([keys, does]) => (
          <div key={keys}>
            <dt>
              {keys.split(' ').map((key) => (
                <kbd key={key}>{key}</kbd>
              ))}
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
      <p>
        <label>
          <input
            type="checkbox"
            checked={isOn}
            onChange={() => {
              setShortcutsEnabled(!isOn);
              setOn(!isOn);
            }}
          />{' '}
          Enable single-key shortcuts
        </label>
      </p>
      <div className="actions">
        <button type="button" className="btn" onClick={() => dialog.current?.close()}>
          Close
        </button>
      </div>
    </dialog>
  );
}
