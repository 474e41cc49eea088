/** Navigation sidebar with problem badges. Phones show four pages in a bottom bar, and all pages in a sheet. */
import { type ReactNode, useState } from 'react';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { severityGlyph } from '../../fields/health/glyphs.js';
import type { Session } from '../live/session.js';
import type { ProblemsPayload } from '../protocol.js';
import { isInEntry, NAV_GROUPS, type NavRoute, navRoutesOf } from '../routes.js';
import { manualUrl } from './guide-link.js';
import { Logo } from './logo.js';
import { Link, usePath } from './router.js';

interface NavSidebarProps {
  readonly problems: ProblemsPayload | undefined;
  readonly session?: Session | undefined;
  readonly children?: ReactNode;
}

/** Renders the navigation. `children` are controls for the sheet on phones, where they do not fit in the top bar. */
export function NavSidebar({ problems, session, children }: NavSidebarProps) {
  const [isOpen, setOpen] = useState(false);
  const close = () => setOpen(false);
  const entries = navRoutesOf(session);
  const linkTo = (entry: NavRoute) => <PageLink key={entry.path} entry={entry} problems={problems} onClick={close} />;
  return (
    <>
      <nav className={isOpen ? 'sidebar open' : 'sidebar'} aria-label="Pages">
        <Link className="logo" to="/" onClick={close}>
          <Logo />
          mesoctl
        </Link>
        {NAV_GROUPS.map((group) => (
          <NavGroup key={group} heading={group}>
            {entries.filter(({ nav }) => nav.group === group).map(linkTo)}
          </NavGroup>
        ))}
        <a className="manual" href={manualUrl('index')} target="_blank" rel="noreferrer">
          <Icon lines="M8 4.5v9M8 4.5C6.5 3 4 3 2 3.5v9c2-.5 4.5-.5 6 1 1.5-1.5 4-1.5 6-1v-9C12 3 9.5 3 8 4.5" />
          <span>Manual</span>
        </a>
        {children}
        <button type="button" className="close" onClick={close}>
          Close
        </button>
      </nav>
      <nav className="tabs" aria-label="Main pages">
        {entries.filter(({ nav }) => nav.isMain).map(linkTo)}
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          <Icon lines="M2.5 4.5h11M2.5 8h11M2.5 11.5h11" />
          More
        </button>
      </nav>
    </>
  );
}

function NavGroup({ heading, children }: { readonly heading: string; readonly children: readonly ReactNode[] }) {
  if (children.length === 0) return null;
  if (heading === '') return <div className="nav-group">{children}</div>;
  return (
    <div className="nav-group" role="group" aria-label={heading}>
      <p aria-hidden="true">{heading}</p>
      {children}
    </div>
  );
}

interface BadgeProps {
  readonly entry: NavRoute;
  readonly problems: ProblemsPayload | undefined;
}

interface PageLinkProps extends BadgeProps {
  readonly onClick: () => void;
}

function PageLink({ entry, problems, onClick }: PageLinkProps) {
  const { path, nav } = entry;
  const isHere = isInEntry(entry, usePath());
  return (
    <Link to={path} aria-current={isHere ? 'page' : undefined} onClick={onClick}>
      <Icon lines={nav.icon} />
      <span>{nav.name}</span>
      <ProblemBadge entry={entry} problems={problems} />
    </Link>
  );
}

/** Problem badge. The overview entry shows the total count; other entries show the glyph of their worst problem. */
function ProblemBadge({ entry, problems }: BadgeProps) {
  if (problems === undefined || problems.total === 0) return null;
  const { tables } = entry.nav;
  const own =
    tables === undefined
      ? problems.rows
      : problems.rows
          .flatMap((row) => [row, ...row.affected])
          .filter(({ link }) => link && tables.includes(link.table));
  const worst = own[0];
  if (worst === undefined || (tables === undefined && entry.path !== '/')) return null;
  const label = formatCountWithNoun(tables === undefined ? problems.total : own.length, 'problem');
  return (
    <b className={`count ${worst.severity}`} title={label}>
      <span aria-hidden="true">{tables === undefined ? problems.total : severityGlyph(worst.severity)}</span>
      <span className="sr-only">{label}</span>
    </b>
  );
}

function Icon({ lines }: { readonly lines: string }) {
  return (
    <svg className="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={lines} />
    </svg>
  );
}
