/** The UI's routes and their navigation sidebar entries. `pages.ts` maps routes to components. */
import type { ViewLink } from '../fields/rows.js';

export interface PageProps {
  /** Decoded path parameters, such as `{ task: 'web.1' }`. */
  readonly params: Readonly<Record<string, string>>;
}

export interface Route<Path extends string = string> {
  readonly path: Path;
  /** The page of the manual that explains this page. */
  readonly guide: string;
  readonly nav?: NavEntry;
}

/** The headings of the sidebar's groups. The first group has none. */
export const NAV_GROUPS = ['', 'Workloads', 'Cluster', 'Frameworks', 'Administration'] as const;

export interface NavEntry {
  readonly name: string;
  readonly group: (typeof NAV_GROUPS)[number];
  /** Who can use the page: only administrators, or every user with an account. By default, everyone can. */
  readonly audience?: 'admins' | 'accounts';
  /** The key that opens this page when pressed after `g`. */
  readonly goKey: string;
  /** SVG path data for a 16x16 icon. */
  readonly icon: string;
  /** Further paths whose pages belong to this entry. */
  readonly otherPaths?: readonly string[];
  /** The tables whose problems appear in this entry's badge. */
  readonly tables?: readonly ViewLink['table'][];
  /** Whether the page appears in the bottom navigation bar on phones, which fits four pages. */
  readonly isMain?: boolean;
}

/** All routes, in the order of the sidebar. */
const ALL = [
  {
    path: '/',
    guide: 'operate/web-ui',
    nav: {
      name: 'Overview',
      group: '',
      goKey: 'o',
      icon: 'M2.5 3.5h11v9h-11zM2.5 7.5h11M7 7.5v5',
      isMain: true,
    },
  },
  {
    path: '/events',
    guide: 'operate/problems',
    nav: {
      name: 'Events',
      group: '',
      goKey: 'e',
      icon: 'M1.5 8.5h3L6.3 4l3 8.5 1.8-4h3.4',
    },
  },
  {
    path: '/projects',
    guide: 'apps/projects',
    nav: {
      name: 'Projects',
      group: 'Workloads',
      goKey: 'c',
      icon: 'M2 3.5h4.5L8 5.5h6v7H2z',
      otherPaths: ['/new-project'],
      tables: ['projects'],
    },
  },
  { path: '/projects/:project', guide: 'apps/projects' },
  { path: '/projects/:project/edit', guide: 'apps/compose' },
  { path: '/new-project', guide: 'apps/compose' },
  {
    path: '/apps',
    guide: 'apps/image',
    nav: {
      name: 'Apps',
      group: 'Workloads',
      isMain: true,
      goKey: 'p',
      icon: 'M8 2.5l5.5 2.8L8 8 2.5 5.3zM2.5 8L8 10.8 13.5 8M2.5 10.7L8 13.5l5.5-2.8',
      otherPaths: ['/new-app'],
      tables: ['apps'],
    },
  },
  { path: '/apps/:app', guide: 'apps/update' },
  { path: '/apps/:app/edit', guide: 'apps/write-definitions' },
  { path: '/new-app', guide: 'apps/image' },
  {
    path: '/jobs',
    guide: 'batch/first-job',
    nav: {
      name: 'Jobs',
      group: 'Workloads',
      goKey: 'b',
      icon: 'M8 2.5a5.5 5.5 0 100 11 5.5 5.5 0 000-11M8 5v3.3l2.2 1.2',
      otherPaths: ['/new-job'],
      tables: ['jobs'],
    },
  },
  { path: '/jobs/:job', guide: 'batch/why-waiting' },
  { path: '/jobs/:job/edit', guide: 'batch/schedules' },
  { path: '/new-job', guide: 'batch/first-job' },
  {
    path: '/tasks',
    guide: 'batch/tasks',
    nav: {
      name: 'Tasks',
      group: 'Workloads',
      isMain: true,
      goKey: 't',
      icon: 'M2.5 4l1.3 1.3L6 3M2.5 11l1.3 1.3L6 10M8.5 4.5h5M8.5 11.5h5',
      tables: ['tasks'],
    },
  },
  { path: '/tasks/:framework/:task', guide: 'apps/debug' },
  {
    path: '/routes',
    guide: 'apps/https',
    nav: {
      name: 'Routes',
      group: 'Workloads',
      goKey: 'u',
      icon: 'M2 8h4l3-4h5M6 8l3 4h5M12 2l2 2-2 2M12 10l2 2-2 2',
    },
  },
  {
    path: '/secrets',
    guide: 'apps/secrets',
    nav: {
      name: 'Secrets',
      group: 'Workloads',
      goKey: 's',
      icon: 'M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 015 0v2M8 9.5V11',
    },
  },
  { path: '/secrets/:secret', guide: 'apps/rotate-password' },
  {
    path: '/volumes',
    guide: 'apps/keep-data',
    nav: {
      name: 'Volumes',
      group: 'Workloads',
      goKey: 'v',
      tables: ['volumes'],
      icon: 'M3 4.5a5 2 0 1010 0 5 2 0 10-10 0v7a5 2 0 0010 0v-7',
    },
  },
  { path: '/volumes/:volume', guide: 'operate/backups' },
  {
    path: '/agents',
    guide: 'operate/agents',
    nav: {
      name: 'Agents',
      group: 'Cluster',
      isMain: true,
      goKey: 'a',
      icon: 'M2.5 3h11v4h-11zM2.5 9h11v4h-11zM5 5h1M5 11h1',
      tables: ['agents'],
    },
  },
  { path: '/agents/:agent', guide: 'operate/reboot' },
  {
    path: '/masters',
    guide: 'operate/masters',
    nav: {
      name: 'Masters',
      group: 'Cluster',
      goKey: 'm',
      tables: ['masters'],
      icon: 'M8 2.5l1.8 2L8 6.5l-1.8-2zM4 9.5l1.8 2-1.8 2-1.8-2zM12 9.5l1.8 2-1.8 2-1.8-2zM7 6.4L5 9.8M9 6.4l2 3.4',
    },
  },
  {
    path: '/maintenance',
    guide: 'operate/reboot',
    nav: {
      name: 'Maintenance',
      group: 'Cluster',
      goKey: 'n',
      icon: 'M2.5 3.5h11v10h-11zM2.5 6.8h11M5.3 2v3M10.7 2v3',
    },
  },
  {
    path: '/roles',
    guide: 'operate/quotas',
    nav: {
      name: 'Roles & quota',
      group: 'Cluster',
      goKey: 'r',
      icon: 'M2 5h6.5M12 5h2M2 11h2M7.5 11H14M10.2 3.2v3.6M5.7 9.2v3.6',
      tables: ['roles'],
    },
  },
  { path: '/roles/:role', guide: 'operate/quotas' },
  {
    path: '/usage',
    guide: 'operate/usage',
    nav: { name: 'Usage', group: 'Cluster', goKey: 'd', icon: 'M3.5 13.5V9M8 13.5v-11M12.5 13.5V6' },
  },
  {
    path: '/frameworks',
    guide: 'frameworks/first-scheduler',
    nav: {
      name: 'Frameworks',
      group: 'Frameworks',
      goKey: 'f',
      icon: 'M8 5.7a2.3 2.3 0 100 4.6 2.3 2.3 0 000-4.6M8 2.5v3.2M8 10.3v3.2M2.8 5.2l3.1 1.6M10.1 9.2l3.1 1.6',
      tables: ['frameworks'],
    },
  },
  { path: '/frameworks/:framework', guide: 'explanations/fair-sharing' },
  {
    path: '/offers',
    guide: 'explanations/fair-sharing',
    nav: {
      name: 'Offers',
      group: 'Frameworks',
      goKey: 'h',
      icon: 'M8 2.5v7M5.2 6.8L8 9.6l2.8-2.8M2.5 10.5v3h11v-3',
    },
  },
  {
    path: '/accounts',
    guide: 'operate/accounts',
    nav: {
      name: 'Accounts',
      group: 'Administration',
      audience: 'admins',
      goKey: 'i',
      icon: 'M8 2.5a2.6 2.6 0 100 5.2 2.6 2.6 0 000-5.2M3 13.5a5 4 0 0110 0',
    },
  },
  {
    path: '/teams',
    guide: 'operate/teams',
    nav: {
      name: 'Teams',
      group: 'Administration',
      audience: 'accounts',
      goKey: 'w',
      icon: 'M6 3a2.2 2.2 0 100 4.4A2.2 2.2 0 006 3M2 13a4 3.5 0 018 0M10.5 3.2a2.2 2.2 0 010 4M12 9.9a3.8 3.5 0 012 3.1',
    },
  },
  {
    path: '/tokens',
    guide: 'operate/accounts',
    nav: {
      name: 'Tokens',
      group: 'Administration',
      audience: 'accounts',
      goKey: 'k',
      icon: 'M5.2 8a2.8 2.8 0 100 5.6 2.8 2.8 0 000-5.6M7.2 8.8l6-6M11 5l2 2',
    },
  },
  {
    path: '/notifications',
    guide: 'operate/notifications',
    nav: {
      name: 'Notifications',
      group: 'Administration',
      goKey: 'l',
      icon: 'M3 11.5h10L12 9.5v-3a4 4 0 00-8 0v3zM6.8 13.7h2.4',
    },
  },
] as const satisfies readonly Route[];

export type PagePath = (typeof ALL)[number]['path'];
export const ROUTES: readonly Route<PagePath>[] = ALL;

export type NavRoute = Route<PagePath> & { readonly nav: NavEntry };

/** Returns the sidebar entries that a session can use. Only the session of an account has a level. */
export function navRoutesOf(session: { readonly level?: string } | undefined): readonly NavRoute[] {
  const isIn = { admins: session?.level === 'admin', accounts: session?.level !== undefined };
  return ROUTES.filter(
    (route): route is NavRoute =>
      route.nav !== undefined && (route.nav.audience === undefined || isIn[route.nav.audience]),
  );
}

/** Returns whether the page at `path` belongs to a route's sidebar entry. */
export function isInEntry({ nav, path: own }: Route, path: string): boolean {
  return [own, ...(nav?.otherPaths ?? [])].some((one) => path === one || path.startsWith(`${one}/`));
}
