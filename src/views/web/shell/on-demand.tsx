/**
 * Loads a page or dialog when it is first rendered, which keeps its code and styles out of the overview's download.
 * `React.lazy` is not used, because Suspense keeps its fallback on screen for at least 300 ms.
 */
import { type ComponentType, type ReactNode, useEffect, useState } from 'react';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { Page } from './page.js';

const LOAD_TIMEOUT_MS = 30_000;

/**
 * Wraps the default export of a dynamic import: `loadOnDemand(() => import('./editor.js'))`. Call it at module level.
 * Without `placeholder`, the component is a whole page. Otherwise `placeholder` is shown while the code loads; pass null
 * for a dialog.
 */
export function loadOnDemand<Props extends object>(
  load: () => Promise<{ readonly default: ComponentType<Props> }>,
  placeholder?: ReactNode,
): ComponentType<Props> {
  let Loaded: ComponentType<Props> | undefined;
  return function OnDemand(props: Props) {
    const [state, setState] = useState<'loading' | 'loaded' | 'failed'>('loading');
    useEffect(() => {
      if (Loaded !== undefined) return;
      const timer = setTimeout(() => setState('failed'), LOAD_TIMEOUT_MS);
      void load()
        .then((module) => {
          Loaded = module.default;
          setState('loaded');
        })
        .catch(() => setState('failed'))
        .finally(() => clearTimeout(timer));
      return () => clearTimeout(timer);
    }, []);
    if (Loaded !== undefined) return <Loaded {...props} />;
    if (placeholder !== undefined) return state === 'failed' ? <LoadFailure /> : placeholder;
    if (state !== 'failed') return <LoadingSkeleton lines={12} />;
    return (
      <Page title="Page not loaded" command="mesoctl top">
        <LoadFailure />
      </Page>
    );
  };
}

/** Browsers remember a failed import until the document is reloaded, so reloading is the only way to retry. */
function LoadFailure() {
  const reload = (
    <button type="button" className="btn main" onClick={() => location.reload()}>
      Reload
    </button>
  );
  return (
    <div role="alert">
      <EmptyState title="Cannot load this part of the web UI" severity="bad" actions={reload}>
        The master is unreachable, or its version has changed since this tab was opened. Reload the page to continue.
      </EmptyState>
    </div>
  );
}
