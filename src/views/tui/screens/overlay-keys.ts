/** Key handling while an overlay is open. */
import type { Key, Wish } from '../ui.js';
import { gotoTarget } from './goto.js';
import type { GotoPrompt, Overlay, SortMenu, TypedName } from './overlays.js';
import type { Area, Effect, KeyName, Screen, ScreenWorld } from './screen.js';

export interface Below {
  readonly world: ScreenWorld;
  readonly screen: Screen;
  readonly area: Area;
  /** Closes the overlay. */
  readonly close: () => void;
}

type OverlayOf<Kind> = Overlay & { readonly kind: Kind };

const LEAVE: ReadonlySet<KeyName> = new Set(['escape', 'backspace', 'h', 'enter', '?']);
const NO: ReadonlySet<KeyName> = new Set(['n', 'N', 'enter', 'escape', 'backspace']);
/** Keys that are forwarded to the list while the user edits its filter. */
const MOVES_THROUGH: ReadonlySet<KeyName> = new Set(['up', 'down', 'page-up', 'page-down']);

/** Handles a key for an overlay with a text input. Returns undefined if the overlay has none. */
export function typingKey(overlay: Overlay, key: Key, below: Below): readonly Effect[] | undefined {
  switch (overlay.kind) {
    case 'filter':
      return filterKey(overlay, key, below);
    case 'input':
      return inputKey(overlay, key, below);
    case 'goto':
      return gotoKey(overlay.prompt, key, below);
    case 'confirm':
      return overlay.typed && typedNameKey(overlay.question.wishes, overlay.typed, key, below);
    default:
      return undefined;
  }
}

/** Handles a key for an overlay without a text input: a yes/no prompt, a menu or a text panel. */
export function choosingKey(overlay: Overlay, name: KeyName, below: Below): readonly Effect[] {
  switch (overlay.kind) {
    case 'confirm':
      return answer(overlay.question.wishes, name, below);
    case 'sort':
      sortKey(overlay.menu, name, below);
      return [];
    case 'actions': {
      const action = overlay.menu.handleKey(name);
      if (action !== undefined || LEAVE.has(name)) below.close();
      return action === undefined ? [] : [action.effect];
    }
    case 'text':
      if (LEAVE.has(name)) below.close();
      else overlay.panel.scroll(name, below.area.rows);
      return [];
    default:
      return [];
  }
}

function nameOf(key: Key): KeyName {
  return key.kind === 'named' ? key.name : '';
}

/** Handles a key in a type-to-confirm prompt. Enter confirms only if the input matches the required name. */
function typedNameKey(wishes: readonly Wish[], { editor, name }: TypedName, key: Key, below: Below): readonly Effect[] {
  if (nameOf(key) === 'enter') return answer(wishes, editor.text.trim() === name ? 'y' : 'n', below);
  if (nameOf(key) === 'escape') return answer(wishes, 'n', below);
  editor.handleKey(key);
  return [];
}

function answer(wishes: readonly Wish[], name: KeyName, { close, world }: Below): readonly Effect[] {
  const isYes = name === 'y' || name === 'Y';
  if (!isYes && !NO.has(name)) return [];
  close();
  if (!isYes) return [{ kind: 'say', text: 'Nothing was done.' }];
  const why = world.whyNotChange();
  return why === undefined ? wishes.map((wish) => ({ kind: 'wish', wish })) : [{ kind: 'say', text: why, isBad: true }];
}

function sortKey(menu: SortMenu, name: KeyName, { close }: Below): void {
  if (name === 'down' || name === 'j') menu.move(1);
  if (name === 'up' || name === 'k') menu.move(-1);
  if (name === 'enter') menu.choose();
  if (LEAVE.has(name) || name === 's') close();
}

function filterKey({ editor, port }: OverlayOf<'filter'>, key: Key, { area, close, screen }: Below): readonly Effect[] {
  const name = nameOf(key);
  const before = editor.text;
  if (name === 'escape') port.setFilter('');
  if (name === 'enter' || name === 'escape') close();
  else if (MOVES_THROUGH.has(name)) screen.handleKey(name, area);
  else if (editor.handleKey(key) && editor.text !== before) port.setFilter(editor.text);
  return [];
}

function inputKey(overlay: OverlayOf<'input'>, key: Key, { close }: Below): readonly Effect[] {
  if (nameOf(key) === 'escape') close();
  if (overlay.editor.handleKey(key)) overlay.error = '';
  if (nameOf(key) !== 'enter') return [];
  const read = overlay.input.read(overlay.editor.text.trim());
  if (typeof read === 'string') {
    overlay.error = read;
    return [];
  }
  close();
  return [read];
}

function gotoKey(prompt: GotoPrompt, key: Key, below: Below): readonly Effect[] {
  const name = nameOf(key);
  const before = prompt.editor.text;
  if (name === 'enter') return gotoEnter(prompt, below);
  if (name === 'escape') below.close();
  else if (name === 'tab' || name === 'down') prompt.complete(1);
  else if (name === 'shift-tab' || name === 'up') prompt.complete(-1);
  else if (prompt.editor.handleKey(key) && prompt.editor.text !== before) prompt.edited();
  return [];
}

function gotoEnter(prompt: GotoPrompt, { close, world }: Below): readonly Effect[] {
  const choice = prompt.choice ?? gotoTarget(world.model, prompt.editor.text);
  if (typeof choice === 'string') {
    prompt.error = choice;
    return [];
  }
  close();
  const { target } = choice;
  return [target.kind === 'screen' ? { ...target, kind: 'go' } : { kind: 'open', subject: target.subject }];
}
