/** Dialog that lists the keyboard shortcuts, with an accessibility switch that disables single-key shortcuts. */
import { useEffect, useRef, useState } from 'react';
import { ROUTES } from '../routes.js';
import { areShortcutsEnabled, setShortcutsEnabled } from './keys.js';

const KEYS: readonly (readonly [keys: string, does: string])[] = [
  ['/', 'search'],
  ['j k', 'next row, the one before'],
  ['Enter', 'open the row'],
  ['x', 'mark the row'],
  ['f', 'to the filter'],
  ['[ ]', 'the tab before, the next one'],
  ['.', 'what can be done: with the row, or on this page'],
  ['p', 'hold all updates, or go on'],
  ['y', 'copy the command of this page'],
  ['m', 'go on at another master, when this one is lost'],
  ['Esc', 'leave a field, close a question'],
  ['?', 'this list'],
];

export function KeyHelp({ onClose }: { readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isOn, setOn] = useState(areShortcutsEnabled);
  useEffect(() => dialog.current?.showModal(), []);
  const pages = ROUTES.flatMap(({ rail }) => (rail === undefined ? [] : [[`g ${rail.goKey}`, rail.name] as const]));
  return (
    <dialog ref={dialog} aria-label="Keys" onClose={onClose}>
      <h2>Keys</h2>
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
          Single keys do something
        </label>
      </p>
      <div className="acts">
        <button type="button" className="btn" onClick={() => dialog.current?.close()}>
          Close
        </button>
      </div>
    </dialog>
  );
}
