/** Calls `onChange` with the newly focused element, or undefined if there is none. Returns an unsubscribe function. */
export function watchFocus(onChange: (focused: Element | undefined) => void): () => void {
  const notify = ({ type, target, relatedTarget }: FocusEvent) => {
    const focused = type === 'focusin' ? target : relatedTarget;
    onChange(focused instanceof Element ? focused : undefined);
  };
  document.addEventListener('focusin', notify);
  document.addEventListener('focusout', notify);
  return () => {
    document.removeEventListener('focusin', notify);
    document.removeEventListener('focusout', notify);
  };
}
