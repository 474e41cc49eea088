/** Keyboard shortcuts. Components register key maps, and the most recent one wins. Disabled in text inputs. */
import { useEffect, useRef } from 'react';

export type KeyMap = Readonly<Record<string, () => void>>;

const SETTING = 'keys';
const PREFIX = 'g';
const PREFIX_MS = 1500;

const maps: { current: KeyMap }[] = [];
let prefixAt = Number.NEGATIVE_INFINITY;

/**
 * Registers shortcuts while the component is mounted. Names follow `KeyboardEvent.key`; `g t` is a two-key sequence.
 */
export function useKeyboardShortcuts(map: KeyMap): void {
  const newest = useRef(map);
  newest.current = map;
  useEffect(() => {
    maps.push(newest);
    return () => {
      maps.splice(maps.indexOf(newest), 1);
    };
  }, []);
}

export function areShortcutsEnabled(): boolean {
  return localStorage.getItem(SETTING) !== 'off';
}

export function setShortcutsEnabled(isOn: boolean): void {
  if (isOn) localStorage.removeItem(SETTING);
  else localStorage.setItem(SETTING, 'off');
}

function handle(event: KeyboardEvent): void {
  if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return;
  if (isTyping(event) || document.querySelector('dialog[open]') !== null || !areShortcutsEnabled()) return;
  const isSecond = event.timeStamp - prefixAt < PREFIX_MS;
  prefixAt = event.key === PREFIX && !isSecond ? event.timeStamp : Number.NEGATIVE_INFINITY;
  const name = isSecond ? `${PREFIX} ${event.key}` : event.key;
  const action = maps.findLast(({ current }) => name in current)?.current[name];
  if (action === undefined) return;
  event.preventDefault();
  action();
}

function isTyping(event: KeyboardEvent): boolean {
  // `event.target` would be the host of a shadow root, such as the code editor's.
  const [target] = event.composedPath();
  if (!(target instanceof HTMLElement)) return false;
  return target.matches('select, textarea, [contenteditable], input:not([type="checkbox"], [type="radio"])');
}

document.addEventListener('keydown', handle);
