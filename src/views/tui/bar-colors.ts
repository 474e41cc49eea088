/** The colours that a context can give the header line. This file has no imports, because the SDK reads contexts too. */
export const HEADER_BAR_COLORS = ['red', 'yellow', 'green', 'blue', 'magenta', 'cyan'] as const;
export type HeaderBarColor = (typeof HEADER_BAR_COLORS)[number];
