/** The page's single connection to its master, and the derived state that the UI shows. A hidden tab disconnects. */
import { openBrowserTransport } from './browser-transport.js';
import { MasterConnection } from './master-connection.js';
import { currentAccessState, watchSession } from './session.js';

/** How long to wait for a click event after the finger lifts. */
const CLICK_MS = 500;

const HIDDEN_MS = 30_000;
/** Delay before a lost connection is reported. A master failover is often faster and needs no warning. */
const LOSS_GRACE_MS = 1500;

export const masterConnection = new MasterConnection(openBrowserTransport);

/** The master's software version at the time this page was loaded. */
let ownVersion = '';
let isPaused = false;
let isTouched = false;
let isLost = false;
let lossTimer: ReturnType<typeof setTimeout> | undefined;
let sleepTimer: ReturnType<typeof setTimeout> | undefined;
const watchers = new Set<() => void>();

function notifyWatchers(): void {
  for (const onChange of watchers) onChange();
}

/**
 * Calls `onChange` when the connection or pause state changes, or a touch finishes. Returns an unsubscribe function.
 */
export function watchConnection(onChange: () => void): () => void {
  watchers.add(onChange);
  return () => watchers.delete(onChange);
}

/** Whether the user has paused all updates. */
export function areUpdatesPaused(): boolean {
  return isPaused;
}

export function setUpdatesPaused(isWanted: boolean): void {
  isPaused = isWanted;
  notifyWatchers();
}

/** Whether a touch is in progress. Updates are not rendered until the tap completes. */
export function isTouchActive(): boolean {
  return isTouched;
}

/** Whether the connection has been down long enough to warn the user. */
export function isConnectionLost(): boolean {
  return isLost;
}

/** Whether the master was upgraded after this page was loaded. */
export function isPageOutdated(): boolean {
  return ownVersion !== masterConnection.version;
}

function updateStatus(): void {
  ownVersion ||= masterConnection.version;
  if (masterConnection.state.kind === 'open') {
    clearTimeout(lossTimer);
    lossTimer = undefined;
    isLost = false;
  } else if (!document.hidden)
    lossTimer ??= setTimeout(() => {
      isLost = true;
      notifyWatchers();
    }, LOSS_GRACE_MS);
  notifyWatchers();
}

function onVisibility(): void {
  clearTimeout(sleepTimer);
  if (document.hidden) sleepTimer = setTimeout(() => masterConnection.sleep(), HIDDEN_MS);
  else if (masterConnection.state.kind === 'lost') {
    masterConnection.retry();
    updateStatus();
  }
}

/** Whether access is blocked until the user signs in. The connection stays closed until then. */
let isBlocked = false;
watchSession(() => {
  const blocks = currentAccessState().kind !== 'open';
  if (blocks === isBlocked) return;
  isBlocked = blocks;
  if (isBlocked) masterConnection.sleep();
  else masterConnection.retry();
});

watchTouch((isDown) => {
  isTouched = isDown;
  if (!isDown) notifyWatchers();
});

masterConnection.watch(updateStatus);
document.addEventListener('visibilitychange', onVisibility);
updateStatus();

/**
 * Tracks whether a touch is in progress, so that rendering can pause. Touch has no hover phase in which the master
 * could freeze rows, and a tap on an element that moves before the click event is lost or hits another element. Calls
 * `onChange` with true when a touch starts, and with false when the tap completes or turns into scrolling.
 */
function watchTouch(onChange: (isDown: boolean) => void): void {
  let isDown = false;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const set = (now: boolean) => {
    clearTimeout(timer);
    if (now === isDown) return;
    isDown = now;
    onChange(now);
  };
  const end = () => set(false);
  document.addEventListener('pointerdown', ({ pointerType }) => set(pointerType === 'touch'));
  document.addEventListener('pointerup', () => {
    clearTimeout(timer);
    if (isDown) timer = setTimeout(end, CLICK_MS);
  });
  document.addEventListener('pointercancel', end);
  document.addEventListener('click', end);
}
