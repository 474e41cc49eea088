/** What stands on pages of apps where nobody can be asked for them. */
import { NO_SERVICES, START_SERVICES } from '../../../facts/app-words.js';
import { Loading, Say } from '../../parts/say.js';
import { Page } from '../../shell/page.js';

interface Told {
  readonly services: 'here' | 'none';
  readonly error: string;
}

interface NoServicesProps {
  readonly part: Told | undefined;
  readonly title: string;
  readonly command: string;
}

/** Of a page that shows nothing else. */
export function NoServices({ part, title, command }: NoServicesProps) {
  if (part === undefined) return <Loading lines={8} />;
  return (
    <Page title={title} command={command}>
      {part.services === 'none' ? (
        <p>
          {NO_SERVICES} <code className="copy">{START_SERVICES}</code>
        </p>
      ) : (
        <NotAsked error={part.error} />
      )}
    </Page>
  );
}

/** What was known before stays below it. */
export function NotAsked({ error }: { readonly error: string }) {
  if (error === '') return null;
  return (
    <Say title="The services could not be asked" severity="unknown">
      {error}
    </Say>
  );
}
