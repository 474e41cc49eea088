/** Navigation sidebar with problem badges. Phones show four pages in a bottom bar, and all pages in a sheet. */
import { type ReactNode, useRef, useState } from 'react';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { severityGlyph } from '../../fields/health/glyphs.js';
import { PATH_PREFIX } from '../live/path-prefix.js';
import type { ClusterPayload, ProblemsPayload } from '../protocol.js';
import { FRAMEWORKS_GROUP, isInEntry, type NavEntry, ROUTES } from '../routes.js';
import { Logo } from './logo.js';
import { Link, usePath } from './router.js';

type Entry = (typeof ROUTES)[number] & { readonly nav: NavEntry };

const ENTRIES = ROUTES.filter((route): route is Entry => route.nav !== undefined);

interface NavSidebarProps {
  readonly problems: ProblemsPayload | undefined;
}

/** Renders the navigation. `children` are controls for the sheet on phones, where they do not fit in the top bar. */
export function NavSidebar({
  cluster,
  problems,
  children,
}: NavSidebarProps & { readonly cluster?: ClusterPayload | undefined; readonly children?: ReactNode }) {
  const [isOpen, setOpen] = useState(false);
  const close = () => setOpen(false);
  // The order is chosen once, so that links do not move whenever a short-lived framework registers.
  const areFrameworksFirst = useRef<boolean>(undefined);
  if (cluster?.connection.kind === 'live') areFrameworksFirst.current ??= cluster.hasOtherFrameworks;
  const rank = ({ nav }: Entry) => (nav.group === FRAMEWORKS_GROUP && areFrameworksFirst.current ? 0.5 : nav.group);
  const entries = ENTRIES.toSorted((a, b) => rank(a) - rank(b));
  return (
    <>
      <nav className={isOpen ? 'sidebar open' : 'sidebar'} aria-label="Pages">
        <Link className="logo" to="/" onClick={close}>
          <Logo />
          mesoctl
        </Link>
        {entries.map((entry, index) => (
          <div key={entry.path}>
            {index > 0 && entries[index - 1]?.nav.group !== entry.nav.group && <hr />}
            <PageLink entry={entry} problems={problems} onClick={close} />
          </div>
        ))}
        <hr />
        <ManualLink />
        {children}
        <button type="button" className="close" onClick={close}>
          Close
        </button>
      </nav>
      <nav className="tabs" aria-label="Main pages">
        {ENTRIES.filter(({ nav }) => nav.isMain).map((entry) => (
          <PageLink key={entry.path} entry={entry} problems={problems} onClick={close} />
        ))}
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          <Icon lines="M2.5 4.5h11M2.5 8h11M2.5 11.5h11" />
          More
        </button>
      </nav>
    </>
  );
}

/** Opens the guide for the current page in a new tab. */
function ManualLink() {
  const path = usePath();
  const guide = ENTRIES.find((entry) => isInEntry(entry, path))?.nav.guide ?? 'index';
  return (
    <a href={`${PATH_PREFIX}/ui/manual/${guide}.html`} target="_blank" rel="noreferrer">
      <Icon lines="M8 4.5v9M8 4.5C6.5 3 4 3 2 3.5v9c2-.5 4.5-.5 6 1 1.5-1.5 4-1.5 6-1v-9C12 3 9.5 3 8 4.5" />
      <span>Manual</span>
    </a>
  );
}

interface PageLinkProps extends NavSidebarProps {
  readonly entry: Entry;
  readonly onClick: () => void;
}

function PageLink({ entry, problems, onClick }: PageLinkProps) {
  const { path, nav } = entry;
  const isHere = isInEntry(entry, usePath());
  return (
    <Link to={path} aria-current={isHere ? 'page' : undefined} onClick={onClick}>
      <Icon lines={nav.icon} />
      <span>{nav.name}</span>
      <ProblemBadge entry={nav} problems={problems} />
    </Link>
  );
}

/** Problem badge. The overview entry shows the total count; other entries show the glyph of their worst problem. */
function ProblemBadge({ entry, problems }: { readonly entry: NavEntry } & NavSidebarProps) {
  if (problems === undefined || problems.total === 0) return null;
  const { tables } = entry;
  const own =
    tables === undefined
      ? problems.rows
      : problems.rows
          .flatMap((row) => [row, ...row.affected])
          .filter(({ link }) => link && tables.includes(link.table));
  const worst = own[0];
  if (worst === undefined || (tables === undefined && entry !== ENTRIES[0]?.nav)) return null;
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
