/** The frame of every screen: header, body, the open overlay, status line and key hints. It fills the terminal. */
import { Box } from 'ink';
import type { ReactNode } from 'react';
import { severityGlyph } from '../../fields/health/glyphs.js';
import { currentRoute } from '../app-state.js';
import type { EntityRef, KeyHint, ScreenEffect } from '../effects.js';
import { useGlobalKeys } from '../hooks/use-global-keys.js';
import { bind, type Keymap, useKeys } from '../hooks/use-keys.js';
import { useTop } from '../hooks/use-top.js';
import { Overlay } from '../overlays/overlay.js';
import { drainLines } from './drain-lines.js';
import { Footer, ToastOr } from './footer.js';
import { ClusterHeader, DetailHeader, OneLineSummary, PageTabs } from './header.js';
import { Label } from './label.js';
import { Fill, FRAME_LINES, Stack } from './layout.js';

/** Minimum terminal size for the full layout. Smaller terminals get a one-line summary. */
const MIN_COLUMNS = 40;
const MIN_ROWS = 10;

const PINNED_HINTS: readonly KeyHint[] = [
  { key: '?', label: 'help' },
  { key: 'q', label: 'quit' },
];

export interface ScreenProps {
  readonly header?: ReactNode;
  /** The screen's key bindings, which take precedence over the global ones. */
  readonly keys: Keymap;
  /** The keys for the last line, most important first. */
  readonly hints: readonly KeyHint[];
  /** The screen's entries in the help panel. */
  readonly help: readonly KeyHint[];
  /** Text and labels for the status line. */
  readonly status?: ReactNode;
  /** The selected or displayed entity, which is the target of the `w` and `i` keys. */
  readonly subject?: EntityRef | undefined;
  /** The CLI command that shows the same data, which the `y` key copies. */
  readonly command: string;
  readonly children: ReactNode;
}

export function Screen({ header, keys, hints, help, status, subject, command, children }: ScreenProps) {
  const { columns, model, rows, state, unixMs } = useTop();
  const drains = drainLines(Object.values(state.drains), model, unixMs());
  const isTiny = columns < MIN_COLUMNS || rows < MIN_ROWS;
  const statusLine = <ToastOr>{status}</ToastOr>;
  useKeys({ ...useGlobalKeys(subject, command), ...keys }, state.overlay === undefined);

  return (
    <Stack height={rows}>
      {isTiny && <OneLineSummary />}
      <Fill display={isTiny ? 'none' : 'flex'}>
        {header ?? <ClusterHeader />}
        {/* An overlay covers the bottom of the body. The body keeps its height, so that lists do not scroll. */}
        <Fill>
          <Stack height={Math.max(0, rows - FRAME_LINES - drains.length)}>{children}</Stack>
          {drains.map(({ severity, text }, index) => (
            <Stack key={index} height={1}>
              <Label tone={severity}>{`${severityGlyph(severity)} ${text}`}</Label>
            </Stack>
          ))}
        </Fill>
        <Box flexDirection="column" justifyContent="flex-end" overflow="hidden">
          {state.overlay === undefined ? (
            <Footer hints={hints} pinned={PINNED_HINTS}>
              {statusLine}
            </Footer>
          ) : (
            <Overlay request={state.overlay} screenKeys={keys} help={help} status={statusLine} />
          )}
        </Box>
      </Fill>
    </Stack>
  );
}

export const NEXT_PAGE_HINT: KeyHint = { key: 'Tab', label: 'next page' };

export interface DetailScreenProps extends ScreenProps {
  /** The breadcrumbs after the cluster name. */
  readonly path: readonly string[];
  readonly pages: readonly string[];
}

/** Returns the current page of a detail screen. */
export function usePage(pages: readonly string[]): string {
  const { page } = currentRoute(useTop().state);
  return pages.find((name) => name === page) ?? pages[0] ?? '';
}

/** A screen about one entity, with breadcrumbs and several pages. */
export function DetailScreen({ path, pages, keys, hints, help, ...screen }: DetailScreenProps) {
  const page = usePage(pages);
  const turn = (step: number): ScreenEffect => ({
    kind: 'page',
    page: pages.at((pages.indexOf(page) + step) % pages.length) ?? page,
  });
  return (
    <Screen
      {...screen}
      header={
        <DetailHeader path={path}>
          <PageTabs pages={pages} current={page} />
        </DetailHeader>
      }
      keys={{ ...keys, ...bind(['tab', ']'], () => turn(1)), ...bind(['shift-tab', '['], () => turn(-1)) }}
      hints={[{ key: 'Esc', label: 'back' }, ...hints]}
      help={[{ key: 'Tab [ ]', label: `pages: ${pages.join(', ')}` }, ...help]}
    />
  );
}
