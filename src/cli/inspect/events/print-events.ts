/**
 * Implements `events`: streams cluster events, one per line, worded as in the log of `top` or as wire-format JSON.
 * Events from before the connection are not replayed.
 */
import { MesoError } from '../../../base/error.js';
import { formatLocalDateTime, formatTimeOfDay } from '../../../base/text/format.js';
import { severityGlyph } from '../../../views/fields/health/glyphs.js';
import type { EventRow } from '../../../views/fields/rows.js';
import { type EventFormatContext, type EventLine, formatEventLines } from '../../../views/model/format-events.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { Event, type Kind } from '../../../wire/gen/mesoctl-api.js';
import { encodeJson } from '../../../wire/json/json.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { followClusterEvents, formatReconnectNotice, printListeningNotice } from '../../shared/list/follow.js';
import { colorText } from '../../shared/output/severity-color.js';
import type { ClusterSession } from '../../shared/sessions/session.js';

export type EventKind = EventRow['kind'] | 'secret';

type PrintedLine = Omit<EventLine, 'key' | 'kind'> & { readonly kind: EventKind };

export interface PrintEventsOptions {
  readonly format: 'table' | 'wide' | 'json';
  /** Kinds of events to print. An empty list selects all. */
  readonly kinds: readonly EventKind[];
  readonly filter: string;
  /** Number of events after which the command exits, or 0 for no limit. */
  readonly limit: number;
}

/**
 * Stream subscriptions for each event kind: `reported` is the source of its events, and `named` supplies the framework and
 * agent names in their text.
 */
const STREAM_KINDS: Readonly<
  Record<EventKind, { readonly reported: readonly Kind[]; readonly named: readonly Kind[] }>
> = {
  agent: { reported: ['AGENTS'], named: [] },
  framework: { reported: ['FRAMEWORKS'], named: [] },
  task: { reported: ['TASKS'], named: ['FRAMEWORKS', 'AGENTS'] },
  offer: { reported: ['OFFERS'], named: ['FRAMEWORKS', 'AGENTS'] },
  role: { reported: ['ROLES'], named: [] },
  secret: { reported: ['SECRETS'], named: [] },
  master: { reported: ['AGENTS'], named: [] },
};

/** Protocol events that are not printed. SUBSCRIBED is printed, because it marks a gap after a lost connection. */
const HIDDEN_EVENT_TYPES: ReadonlySet<Event['type']> = new Set<Event['type']>([
  'SNAPSHOT',
  'SNAPSHOT_END',
  'HEARTBEAT',
]);

/** Prints cluster events and returns the exit status. */
export async function printEvents(options: PrintEventsOptions, session: ClusterSession): Promise<number> {
  if (options.format === 'json' && options.filter !== '')
    throw new MesoError('BAD_INPUT', '--filter applies only to text output; filter JSON with a tool such as jq', {
      suggestions: ['mesoctl events -o json | jq \'select(.type == "TASKS_UPDATED")\''],
    });
  const { console } = session;
  const interrupts = new InterruptSignalListener(1);
  const enough = new AbortController();
  const format = options.format === 'json' ? formatWireEvent : createEventFormatter(options, console.color);
  let lines: readonly string[] = [];
  let left = options.limit === 0 ? Number.POSITIVE_INFINITY : options.limit;
  const follow = (kinds: readonly Kind[]) =>
    followClusterEvents(session, {
      kinds,
      what: 'the event stream',
      signal: AbortSignal.any([interrupts.stage(0), enough.signal]),
      beforeEvent: (event, model, isLive) => {
        lines = isLive ? format(event, model).slice(0, left) : [];
      },
      onEvent: async () => {
        left -= lines.length;
        if (lines.length > 0) await console.print(`${lines.join('\n')}\n`);
        if (left === 0) enough.abort();
      },
      onLive: () =>
        printListeningNotice(console, options.kinds.length === 0 ? 'events' : `${options.kinds.join(', ')} events`),
      onLost: (reason, retryInMs) => console.printMessage(formatReconnectNotice(reason, retryInMs)),
    });
  try {
    await follow(kindsOf(options)).catch((error: unknown) => {
      // A leader of an earlier release rejects the kind SECRETS. An empty list selects all the kinds that it has.
      if (options.kinds.length === 0 && error instanceof MesoError && error.details.status === 400) return follow([]);
      throw error;
    });
    return interrupts.first === undefined ? 0 : 128 + interrupts.first.signal;
  } finally {
    interrupts.close();
  }
}

function kindsOf({ kinds, format }: PrintEventsOptions): readonly Kind[] {
  const selected = kinds.length > 0 ? kinds : (Object.keys(STREAM_KINDS) as EventKind[]);
  const all = selected.flatMap((kind) => {
    const { reported, named } = STREAM_KINDS[kind];
    return format === 'json' ? reported : [...reported, ...named];
  });
  return [...new Set(all)];
}

/** Formats one event as lines, given the model before the event is applied. */
type EventFormatter = (event: Event, model: EventFormatContext) => readonly string[];

const formatWireEvent: EventFormatter = (event) =>
  HIDDEN_EVENT_TYPES.has(event.type) ? [] : [encodeJson(Event, event)];

/**
 * Returns a formatter for text output. Detail events (offers and changes without their own message) appear only if
 * their kind was requested.
 */
export function createEventFormatter(
  { kinds, format, filter }: PrintEventsOptions,
  isColored: boolean,
): EventFormatter {
  const fits = createWordFilter(filter);
  const isWanted = ({ kind, weight, text }: PrintedLine) =>
    (kinds.length === 0 ? weight !== 'detail' : kinds.includes(kind)) && fits(text);
  return (event, model) =>
    [...formatEventLines(model, event), ...formatSecretLines(event)]
      .filter(isWanted)
      .map(({ time, severity, text }) => {
        const at = format === 'wide' ? formatLocalDateTime(time) : formatTimeOfDay(time);
        return `${at} ${colorText(`${severityGlyph(severity)} ${text}`, severity, isColored)}`;
      });
}

/** Formats SECRETS_UPDATED, which the cluster model does not track. */
function formatSecretLines({
  secrets_updated: { removed = [], secrets = [] } = {},
  time,
}: Event): readonly PrintedLine[] {
  const updated = secrets.map(({ name, roles = [], version, versions: [newest] = [] }) => {
    const author = newest?.created_by === undefined ? '' : ` by ${newest.created_by}`;
    return `secret ${name} updated: version ${version}${author}${newest?.lost === true ? ' (lost)' : ''}, roles ${roles.join(',')}`;
  });
  return [...updated, ...removed.map((name) => `secret ${name} removed`)].map((text) => ({
    time,
    kind: 'secret',
    severity: 'normal',
    weight: 'main',
    text: replaceControlChars(text),
  }));
}

/** Returns a case-insensitive predicate: every word of `filter` must occur in the text, and no `!word` may. */
export function createWordFilter(filter: string): (text: string) => boolean {
  const words = filter
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '');
  return (text) => {
    const lower = text.toLowerCase();
    return words.every((word) =>
      word.startsWith('!') && word.length > 1 ? !lower.includes(word.slice(1)) : lower.includes(word),
    );
  };
}
