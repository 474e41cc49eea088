/** The effects that key handlers return: navigation, overlays, messages and commands. They are plain data. */
import type { WorkloadRef } from '../control/services-updates.js';
import type { Field } from '../fields/field.js';
import { isServicesTable, type TableName, type ViewLink } from '../fields/rows.js';
import type { ClusterModel, SortOrder } from '../model/cluster-model.js';
import type { BackgroundDrain } from '../operations/agents/agent-changer.js';
import type { AgentChangeRequest } from '../operations/agents/agent-request.js';
import type { ScreenName, UiCommand } from './ui.js';

/** The top-level screens, in the order of their number keys, starting at 1. */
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

/** The pages of the Apps screen. */
export const SERVICES_PAGES = [
  { name: 'apps', title: 'Apps' },
  { name: 'jobs', title: 'Jobs' },
  { name: 'queue', title: 'Queue' },
] as const;

/** Returns a screen's index in `SCREENS`. Jobs and the queue share the index of apps. */
export function screenIndex(screen: ScreenName): number {
  return SCREENS.findIndex(({ name }) => name === (screen === 'jobs' || screen === 'queue' ? 'apps' : screen));
}

/** The dependencies of the functions that build effects. */
export interface ScreenContext {
  readonly model: ClusterModel;
  /** Returns the reason why changes are currently disabled, or undefined if they are allowed. */
  readonly changesDisabledReason: () => string | undefined;
}

/** A key and its description, for the key hints line and the help panel. */
export interface KeyHint {
  readonly key: string;
  readonly label: string;
}

/** Identifies an agent, framework, task, offer or role by its table and row key. */
export interface EntityRef {
  readonly table: TableName;
  readonly key: string;
}

export type Destination =
  | { readonly kind: 'go'; readonly screen: ScreenName; readonly filter?: string | undefined }
  | { readonly kind: 'open'; readonly subject: EntityRef; readonly page?: string | undefined }
  | { readonly kind: 'open-service'; readonly topic: WorkloadRef; readonly page?: string | undefined }
  | { readonly kind: 'open-problems' };

export type OverlayRequest =
  | { readonly kind: 'help' }
  | { readonly kind: 'goto' }
  | { readonly kind: 'why'; readonly subject: EntityRef }
  | { readonly kind: 'ids'; readonly ids: FullIds }
  /** Opens a read-only panel with text or a unified diff. */
  | { readonly kind: 'show' | 'diff'; readonly title: string; readonly lines: readonly string[] }
  | { readonly kind: 'actions'; readonly title: string; readonly actions: readonly MenuAction[] }
  | { readonly kind: 'input'; readonly input: InputPrompt }
  | { readonly kind: 'confirm'; readonly question: ConfirmationPrompt }
  /** Fetches the plan of a change of an agent, and then asks for confirmation. */
  | { readonly kind: 'confirm-agent'; readonly request: AgentChangeRequest }
  | { readonly kind: 'sort'; readonly list: Sortable }
  | { readonly kind: 'filter'; readonly target: Filterable };

export type ScreenEffect =
  | Destination
  | OverlayRequest
  | { readonly kind: 'command'; readonly command: UiCommand }
  /** Switches to another page of the current detail screen. */
  | { readonly kind: 'page'; readonly page: string }
  | { readonly kind: 'back' }
  | { readonly kind: 'close-overlay' }
  /** Shows a temporary message in the status line. */
  | { readonly kind: 'toast'; readonly text: string; readonly isBad?: boolean }
  | { readonly kind: 'clear-toast' }
  | { readonly kind: 'drain-progress'; readonly drain: BackgroundDrain }
  | { readonly kind: 'toggle'; readonly setting: 'isPaused' | 'hasMouse' };

// biome-ignore lint/suspicious/noConfusingVoidType: a handler that only sets local state returns nothing
export type KeyResult = ScreenEffect | readonly ScreenEffect[] | void;

export const CLOSE_OVERLAY: ScreenEffect = { kind: 'close-overlay' };

export function toast(text: string): ScreenEffect {
  return { kind: 'toast', text };
}

/** Returns the model row that a link refers to. Undefined for a list, project, app, job, master or volume. */
export function entityOf(link: ViewLink | undefined): EntityRef | undefined {
  if (link === undefined || link.key === '') return undefined;
  const { key, table } = link;
  return isServicesTable(table) || table === 'masters' || table === 'volumes' ? undefined : { table, key };
}

const WORKLOAD_KINDS = { projects: 'project', apps: 'app', jobs: 'job' } as const;

export function openEffect({ key, table }: ViewLink, page?: string): Destination {
  // Masters and volumes have no screen of their own, so open the problem list, which shows their details.
  if (table === 'masters' || table === 'volumes') return { kind: 'open-problems' };
  if (key === '') return { kind: 'go', screen: table === 'projects' ? 'apps' : table };
  if (!isServicesTable(table)) return { kind: 'open', subject: { table, key }, page };
  return { kind: 'open-service', topic: { kind: WORKLOAD_KINDS[table], id: key }, page };
}

/** IDs by their label. Empty and undefined values are not shown. */
export type FullIds = Readonly<Record<string, string | undefined>>;

/** A confirmation prompt for a change. The default answer is No. `commands` are the commands to run on Yes. */
export interface ConfirmationPrompt {
  /** The heading, such as `Kill 3 tasks`. */
  readonly title: string;
  readonly lines: readonly string[];
  /** A unified diff of what will change. */
  readonly diff?: readonly string[] | undefined;
  /** The question, including the cluster name: `Kill 3 tasks on prod?` */
  readonly question: string;
  /** If set, the user must type this text instead of `y` to confirm. */
  readonly typed?: string | undefined;
  readonly commands: readonly UiCommand[];
}

/** One item of the action menu. */
export interface MenuAction {
  readonly key: string;
  readonly name: string;
  readonly description: string;
  readonly effect: ScreenEffect;
}

/** A prompt for a value, shown in the status line. */
export interface InputPrompt {
  readonly label: string;
  /** Parses the input. Returns the resulting effect, or a validation error message. */
  readonly read: (text: string) => ScreenEffect | string;
}

/** Key name passed to screens: a character, `ctrl-x` or a name such as `page-down`. */
export type KeyName = string;

export interface Filterable {
  readonly filter: string;
  /** The filter's parse error. Empty if the filter is valid. */
  readonly filterError?: string;
  setFilter(filter: string): void;
}

export interface Sortable {
  readonly fields: readonly Field<never>[];
  /** Label for the order among rows of equal severity. */
  readonly thenBy: string;
  readonly order: SortOrder;
  setOrder(order: SortOrder): void;
}
