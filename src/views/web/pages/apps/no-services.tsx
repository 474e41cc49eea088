/** Placeholders for app and job pages when the services scheduler is absent or unreachable. */
import { NO_SERVICES_MESSAGE, START_SERVICES_COMMAND } from '../../../fields/services/headlines.js';
import { EmptyState, LoadingSkeleton } from '../../components/empty-state.js';
import { Page } from '../../shell/page.js';

interface ServicesStatus {
  readonly services: 'here' | 'none';
  readonly error: string;
}

interface NoServicesProps {
  readonly payload: ServicesStatus | undefined;
  readonly title: string;
  readonly command: string;
}

/** Whether a list can be shown: the scheduler has responded, or earlier rows remain. */
export function hasServicesData({ error, services, total }: ServicesStatus & { readonly total: number }): boolean {
  return services === 'here' && (error === '' || total > 0);
}

/** Full-page placeholder for when there is no app or job data to show. */
export function ServicesPlaceholder({ payload, title, command }: NoServicesProps) {
  if (payload === undefined) return <LoadingSkeleton lines={8} />;
  return (
    <Page title={title} command={command}>
      {payload.services === 'none' ? (
        <p>
          {NO_SERVICES_MESSAGE} <code className="copy">{START_SERVICES_COMMAND}</code>
        </p>
      ) : (
        <ServicesErrorBanner error={payload.error} />
      )}
    </Page>
  );
}

/** Error banner for a failed scheduler request. Previously loaded data stays visible below it. */
export function ServicesErrorBanner({ error }: { readonly error: string }) {
  if (error === '') return null;
  return (
    <EmptyState title="Cannot query the built-in scheduler" severity="unknown">
      {error}
    </EmptyState>
  );
}
