/**
 * Tracks whether a touch is in progress, so that rendering can pause. Touch has no hover phase in which the master
 * could freeze rows, and a tap on an element that moves before the click event is lost or hits another element.
 */

/** How long to wait for a click event after the finger lifts. */
const CLICK_MS = 500;

/** Calls `onChange` with true when a touch starts, and with false when the tap completes or turns into scrolling. */
export function watchTouch(onChange: (isDown: boolean) => void): void {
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
