// Types of two-connections.mjs.
import type { Json } from '../harness/api.mjs';

export class TwoConnections {
  static subscribe(
    at: { readonly host: string; readonly port: number; readonly path: string },
    call: Json,
    handlers?: { onEvent?(event: Json, client: TwoConnections): void; onLost?(connection: string): void },
  ): Promise<TwoConnections>;
  readonly events: readonly Json[];
  readonly lost: string | undefined;
  call(call: Json): Promise<number | undefined>;
  close(): void;
}
