/** Mounts the Ink application behind the `Ui` interface. This module is the entry point of the bundle that contains Ink. */
import type { CommandResultListener } from '../control/ui-commands.js';
import { App } from './app.js';
import { encodeKey } from './ink/encode-key.js';
import { InkHost } from './ink/ink-host.js';
import type { Ui, UiOptions } from './ui.js';

/** An unchanged frame is reused for this long. Ages are shown in tenths of a second at most. */
const FRAME_LIFETIME_MS = 100;

export function createUi(options: UiOptions): Ui {
  const host = new InkHost();
  const listeners = new Set<Partial<CommandResultListener>>();
  let { columns, rows } = options;
  let nowMs = 0;
  /** The time and the model version of the latest frame. Undefined if that frame is out of date. */
  let rendered: { readonly atMs: number; readonly version: number } | undefined;

  function render(): void {
    const size = { columns: Math.max(1, columns), rows: Math.max(1, rows) };
    rendered = { atMs: nowMs, version: options.model.version };
    host.render(<App {...options} {...size} listeners={listeners} unixMs={() => nowMs} />, size.columns);
  }

  function publish(deliver: (listener: Partial<CommandResultListener>) => void): void {
    rendered = undefined;
    listeners.forEach(deliver);
  }

  return {
    get isDirty() {
      return rendered?.version !== options.model.version;
    },
    frame(nowUnixMs) {
      nowMs = nowUnixMs;
      if (this.isDirty || Math.abs(nowMs - (rendered?.atMs ?? 0)) >= FRAME_LIFETIME_MS) render();
      return host.lines;
    },
    handleKey(key, nowUnixMs) {
      nowMs = nowUnixMs;
      if (rendered === undefined) render();
      for (const sequence of encodeKey(key)) {
        host.send(sequence);
        // The next key must reach the handlers of the new state.
        render();
      }
    },
    resize(...size) {
      [columns, rows] = size;
      rendered = undefined;
    },
    close: () => host.close(),
    onLog: (state) => publish((listener) => listener.onLog?.(state)),
    onAppUsage: (usage) => publish((listener) => listener.onAppUsage?.(usage)),
    onServices: (update) => publish((listener) => listener.onServices?.(update)),
    onActionDone: (outcome) => publish((listener) => listener.onActionDone?.(outcome)),
    onDetail: (...result) => publish((listener) => listener.onDetail?.(...result)),
    onWhy: (...result) => publish((listener) => listener.onWhy?.(...result)),
    onAgentPreview: (...result) => publish((listener) => listener.onAgentPreview?.(...result)),
    onDrain: (drain) => publish((listener) => listener.onDrain?.(drain)),
    onWorkloadsFound: (result) => publish((listener) => listener.onWorkloadsFound?.(result)),
  };
}
