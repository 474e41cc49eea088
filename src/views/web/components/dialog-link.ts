/**
 * Links that open a confirmation dialog on an object's own page, such as `/apps/web?dialog=restart`. A link only opens
 * the dialog; the user still confirms it. The parameter is removed at once, so that neither a reload, the Back button
 * nor a later change of the object's state opens the dialog again.
 */
import { useEffect } from 'react';
import { buildPathWithQuery, useQueryParam } from '../shell/router.js';

const PARAMETER = 'dialog';

export function dialogPath(pagePath: string, dialogId: string): string {
  return buildPathWithQuery(pagePath, { [PARAMETER]: dialogId });
}

/** Calls `open` if the URL requests one of the dialogs `ids`, which must be those that the page currently offers. */
export function useLinkedDialog<Id extends string>(ids: readonly Id[], open: (id: Id) => void): void {
  useDialogRequest((requested) => {
    const id = ids.find((each) => each === requested);
    if (id !== undefined) open(id);
    return id !== undefined;
  });
}

/**
 * Discards a request for a dialog that the page does not offer, and calls `onDiscard`. The caller must be an ancestor of
 * the page's buttons, because React runs their effects first.
 */
export function useUnavailableDialog(onDiscard: () => void): void {
  useDialogRequest(() => {
    onDiscard();
    return true;
  });
}

/** `handle` returns whether it has handled the request. */
function useDialogRequest(handle: (id: string) => boolean): void {
  const [requested, setRequested] = useQueryParam(PARAMETER);
  useEffect(() => {
    // An earlier effect of the same render may have handled the request.
    if (requested !== '' && new URLSearchParams(location.search).has(PARAMETER) && handle(requested)) setRequested('');
  });
}
