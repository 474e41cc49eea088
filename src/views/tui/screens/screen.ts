/**
 * What a screen of `top` is to the rest of it: lines for its body, keys that work here and now, and what a key does. Screens
 * are told the time and the size, they know neither terminal nor network.
 */
import type { OneService, ServicesNews, ServicesTopic } from '../../control/services-news.js';
import type { Field } from '../../facts/field.js';
import type { TableName } from '../../facts/rows.js';
import type { ClusterModel, Order } from '../../model/cluster-model.js';
import type { ScreenName, Theme, Wish } from '../ui.js';
import type { Line, Palette } from './paint.js';

export type { ScreenName };

/** By their keys, from 1. */
export const SCREENS: readonly { readonly name: ScreenName; readonly title: string }[] = [
  { name: 'overview', title: 'Overview' },
  { name: 'agents', title: 'Agents' },
  { name: 'frameworks', title: 'Frameworks' },
  { name: 'offers', title: 'Offers' },
  { name: 'tasks', title: 'Tasks' },
  { name: 'roles', title: 'Roles' },
  { name: 'events', title: 'Events' },
  { name: 'apps', title: 'Apps' },
];

/** The second page of the last screen. */
export const JOBS_PAGE = { name: 'jobs', title: 'Jobs' } as const;

/** Index in `SCREENS`. */
export function placeOfScreen(screen: ScreenName): number {
  return SCREENS.findIndex(({ name }) => name === (screen === 'jobs' ? 'apps' : screen));
}

/** What screens share: where facts come from and how they are painted. */
export interface ScreenWorld {
  readonly model: ClusterModel;
  readonly theme: Theme;
  readonly palette: Palette;
  /** Why nothing may be changed now; undefined: it may. */
  readonly whyNotChange: () => string | undefined;
}

/** Where a screen draws its body, and when. */
export interface Area {
  readonly columns: number;
  readonly rows: number;
  readonly nowMs: number;
}

/** One entry of the last line. */
export interface KeyHint {
  readonly key: string;
  readonly label: string;
}

/** One thing of the cluster, as keys and wishes name it. */
export interface Subject {
  readonly table: TableName;
  readonly key: string;
}

/** What a key leads to. */
export type Effect =
  | { readonly kind: 'wish'; readonly wish: Wish }
  | { readonly kind: 'open'; readonly subject: Subject; readonly tab?: string }
  | { readonly kind: 'open-service'; readonly topic: OneService; readonly page?: string }
  | { readonly kind: 'open-problems' }
  | { readonly kind: 'go'; readonly screen: ScreenName; readonly filter?: string | undefined }
  | { readonly kind: 'back' }
  /** One line in the status row. */
  | { readonly kind: 'say'; readonly text: string; readonly isBad?: boolean }
  | { readonly kind: 'why'; readonly subject: Subject }
  | { readonly kind: 'ids'; readonly subject: Subject }
  /** Text that is read and left. */
  | { readonly kind: 'show'; readonly title: string; readonly lines: readonly string[] }
  | { readonly kind: 'actions'; readonly title: string; readonly actions: readonly Action[] }
  | { readonly kind: 'input'; readonly input: Input }
  | { readonly kind: 'confirm'; readonly question: Question }
  | { readonly kind: 'sort' }
  | { readonly kind: 'edit-filter' };

/** Asked before anything is changed; the default is No. */
export interface Question {
  /** `Kill 3 tasks` */
  readonly title: string;
  readonly lines: readonly string[];
  /** `Kill 3 tasks on prod?` */
  readonly question: string;
  /** What must be typed in the place of y. */
  readonly typed?: string | undefined;
  readonly wishes: readonly Wish[];
}

/** One line of the menu of what may be done to a thing. */
export interface Action {
  readonly key: string;
  readonly name: string;
  readonly about: string;
  readonly effect: Effect;
}

/** A value that is typed in the status row. */
export interface Input {
  readonly label: string;
  /** What follows from it, or as a text what is wrong with it. */
  readonly read: (text: string) => Effect | string;
}

/** Keys as screens see them: a character, `ctrl-x` or a name such as `page-down`. */
export type KeyName = string;

export interface FilterPort {
  readonly filter: string;
  /** '' if it is understood. */
  readonly filterError: string;
  setFilter(filter: string): void;
}

export interface SortPort {
  readonly fields: readonly Field<never>[];
  /** The order among rows that are equally bad, in words. */
  readonly thenBy: string;
  readonly order: Order;
  setOrder(order: Order): void;
}

export interface Screen {
  /** What services are asked for while it is shown; the same object for as long as it lives. */
  readonly topic?: ServicesTopic;
  onServices?(news: ServicesNews): void;
  /** The lines between tabs and status, at most `area.rows`. */
  body(area: Area): readonly BodyLine[];
  /** The line above the keys. */
  status(area: Area): Line;
  hints(area: Area): readonly KeyHint[];
  /** Undefined: the key means nothing to this screen. */
  handleKey(key: KeyName, area: Area): readonly Effect[] | undefined;
  /** What is selected or shown; what `w`, `i` and `y` are about. */
  subject(): Subject | undefined;
  /** The plain command that shows the same. */
  command(): string;
  /** Lines of `?` that only concern this screen. */
  help(): readonly KeyHint[];
  /** What `/` edits here. */
  filterPort?(): FilterPort | undefined;
  /** What `s` sorts here. */
  sortPort?(): SortPort | undefined;
  /** Where this is, for the first line, and its own tabs for the second; without: the cluster's lines. */
  crumbs?(): readonly string[];
  tabs?(): Line;
  pause(isPaused: boolean): void;
  /** It is not shown any more. */
  close(): readonly Wish[];
}

/** A line, or one that is painted already and fits. */
export type BodyLine = Line | { readonly painted: string };
