// Types of go-programs.mjs.
export const BUILD_DEADLINE_MS: number;

/** Builds the program in the directory `sources` (default: `name` next to this file) and returns the executable's path. */
export function buildGo(name: string, sources?: string): string;
