/** The page's single connection to its master, and the derived state that the UI shows. A hidden tab disconnects. */
import { connectBrowser } from './browser-wire.js';
import { watchFinger } from './finger.js';
import { Link } from './link.js';
import { currentDoor, watchSession } from './session.js';

const HIDDEN_MS = 30_000;
/** Delay before a lost connection is reported. A master failover is often faster and needs no warning. */
const QUIET_MS = 1500;

export const link = new Link(connectBrowser);

/** The master's software version at the time this page was loaded. */
let ownVersion = '';
let isPaused = false;
let isTouched = false;
let isLost = false;
let lossTimer: ReturnType<typeof setTimeout> | undefined;
let sleepTimer: ReturnType<typeof setTimeout> | undefined;
const watchers = new Set<() => void>();

function tellWatchers(): void {
  for (const onChange of watchers) onChange();
}

/**
 * Calls `onChange` when the connection or pause state changes, or a touch finishes. Returns an unsubscribe function.
 */
export function watchLink(onChange: () => void): () => void {
  watchers.add(onChange);
  return () => watchers.delete(onChange);
}

/** Whether the user has paused all updates. */
export function isHeldByUser(): boolean {
  return isPaused;
}

export function holdUpdates(isWanted: boolean): void {
  isPaused = isWanted;
  tellWatchers();
}

/** Whether a touch is in progress. Updates are not rendered until the tap completes. */
export function isUnderFinger(): boolean {
  return isTouched;
}

/** Whether the connection has been down long enough to warn the user. */
export function isLinkLost(): boolean {
  return isLost;
}

/** Whether the master was upgraded after this page was loaded. */
export function isPageOld(): boolean {
  return ownVersion !== link.version;
}

function judge(): void {
  ownVersion ||= link.version;
  if (link.state.kind === 'open') {
    clearTimeout(lossTimer);
    lossTimer = undefined;
    isLost = false;
  } else if (!document.hidden)
    lossTimer ??= setTimeout(() => {
      isLost = true;
      tellWatchers();
    }, QUIET_MS);
  tellWatchers();
}

function onVisibility(): void {
  clearTimeout(sleepTimer);
  if (document.hidden) sleepTimer = setTimeout(() => link.sleep(), HIDDEN_MS);
  else if (link.state.kind === 'lost') {
    link.retry();
    judge();
  }
}

/** Whether access is blocked until the user signs in. The connection stays closed until then. */
let isShut = false;
watchSession(() => {
  const shuts = currentDoor().kind !== 'open';
  if (shuts === isShut) return;
  isShut = shuts;
  if (isShut) link.sleep();
  else link.retry();
});

watchFinger((isDown) => {
  isTouched = isDown;
  if (!isDown) tellWatchers();
});

link.watch(judge);
document.addEventListener('visibilitychange', onVisibility);
judge();
