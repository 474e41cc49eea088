/** Links into the manual, which opens in a new tab. */
import type { ReactNode } from 'react';
import { PATH_PREFIX } from '../live/path-prefix.js';
import { ROUTES } from '../routes.js';
import { matchPath, usePath } from './router.js';

export function manualUrl(page: string): string {
  return `${PATH_PREFIX}/ui/manual/${page}.html`;
}

/** Links to the guide for the current page. */
export function GuideLink({ className, children }: { readonly className: string; readonly children: ReactNode }) {
  const path = usePath();
  const route = ROUTES.find(({ path: pattern }) => matchPath(pattern, path) !== undefined);
  return (
    <a className={className} href={manualUrl(route?.guide ?? 'index')} target="_blank" rel="noreferrer">
      {children}
    </a>
  );
}
