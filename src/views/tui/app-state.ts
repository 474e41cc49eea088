/** The state that all screens share, and its reducer: navigation, the open overlay and the status message. Pure. */
import type { BackgroundDrain } from '../operations/agents/agent-changer.js';
import type { Destination, OverlayRequest, ScreenEffect } from './effects.js';
import type { ScreenName } from './ui.js';

const TOAST_MS = 8000;
const MAX_STACK_DEPTH = 50;

/** One entry of the navigation history. */
export interface Route {
  readonly id: number;
  readonly to: Destination;
  /** The current page of a detail screen. Undefined selects the first one. */
  readonly page: string | undefined;
  /** The values of `useRetained`. */
  readonly retained: Map<string, unknown>;
}

export interface AppState {
  readonly tab: ScreenName;
  readonly visitedTabs: Readonly<Partial<Record<ScreenName, Route>>>;
  /** The current screen, followed by those to which Esc returns. */
  readonly stack: readonly [Route, ...Route[]];
  readonly nextRouteId: number;
  readonly overlay?: OverlayRequest | undefined;
  readonly toast?: { readonly text: string; readonly isBad?: boolean; readonly untilMs: number } | undefined;
  /** The latest drain that this `top` has started for each agent. */
  readonly drains: Readonly<Record<string, BackgroundDrain>>;
  readonly isPaused: boolean;
  readonly hasMouse: boolean;
}

export function initialState(tab: ScreenName): AppState {
  const route = createRoute(0, { kind: 'go', screen: tab });
  return {
    tab,
    visitedTabs: { [tab]: route },
    stack: [route],
    nextRouteId: 1,
    drains: {},
    isPaused: false,
    hasMouse: false,
  };
}

export function currentRoute({ stack }: AppState): Route {
  return stack[0];
}

export function reduce(
  state: AppState,
  { effect, nowMs }: { readonly effect: Exclude<ScreenEffect, { kind: 'command' }>; readonly nowMs: number },
): AppState {
  const [current, ...below] = state.stack;
  switch (effect.kind) {
    case 'go':
    case 'open':
    case 'open-service':
    case 'open-problems':
      return navigate(state, effect);
    case 'page':
      return { ...state, stack: [{ ...current, page: effect.page }, ...below] };
    case 'back':
      return below[0] === undefined ? state : { ...state, stack: [below[0], ...below.slice(1)] };
    case 'toast':
      return { ...state, toast: { ...effect, untilMs: nowMs + TOAST_MS } };
    case 'clear-toast':
      return { ...state, toast: undefined };
    case 'drain-progress':
      return { ...state, drains: { ...state.drains, [effect.drain.agentId]: effect.drain } };
    case 'toggle':
      return { ...state, [effect.setting]: !state[effect.setting] };
    case 'close-overlay':
      return { ...state, overlay: undefined };
    default:
      return { ...state, overlay: effect };
  }
}

function navigate(state: AppState, to: Destination): AppState {
  const created = createRoute(state.nextRouteId, to);
  const next = { ...state, nextRouteId: created.id + 1 };
  if (to.kind !== 'go')
    return state.stack.length > MAX_STACK_DEPTH ? state : { ...next, stack: [created, ...state.stack] };
  const route = to.filter === undefined ? (state.visitedTabs[to.screen] ?? created) : created;
  return { ...next, tab: to.screen, visitedTabs: { ...state.visitedTabs, [to.screen]: route }, stack: [route] };
}

function createRoute(id: number, to: Destination): Route {
  return { id, to, page: 'page' in to ? to.page : undefined, retained: new Map() };
}
