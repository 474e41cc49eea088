/** Calls `onChange` with the newly focused element, or undefined if there is none. Returns an unsubscribe function. */
export function watchFocus(onChange: (focused: Element | undefined) => void): () => void {
  const tell = ({ type, target, relatedTarget }: FocusEvent) => {
    const focused = type === 'focusin' ? target : relatedTarget;
    onChange(focused instanceof Element ? focused : undefined);
  };
  document.addEventListener('focusin', tell);
  document.addEventListener('focusout', tell);
  return () => {
    document.removeEventListener('focusin', tell);
    document.removeEventListener('focusout', tell);
  };
}
