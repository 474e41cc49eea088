/** See bundle.mjs. */
export function bundle(options?: {
  readonly entries?: readonly string[];
  readonly outdir?: string;
  readonly outbase?: string;
}): Promise<readonly string[]>;
