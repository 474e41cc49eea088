/**
 * Garbage-collects invalid tokens. Expired sessions are deleted immediately. Expired tokens are retained for some days,
 * so that their owners get an error that explains what happened.
 */
import type { Logger } from '../../../base/system/logger.js';
import type * as security from '../../../wire/gen/mesoctl-security.js';
import type { RecordBook } from '../registry/record-book.js';
import { isLossOfOffice } from '../registry/registry.js';
import { isOrphan, isOver, TOKENS } from './kept-accounts.js';

const PERIOD_MS = 10 * 60_000;
const REMEMBERED_MS = 7 * 86_400_000;
/** Maximum number of deletions per registry change. */
const LOT = 500;

/** Deletes outdated and orphaned tokens and resolves to their number. Rejects like `RecordBook.change`. */
export async function deleteOutdated(records: RecordBook, nowMs: number): Promise<number> {
  const outdated = TOKENS.all(records)
    .filter((kept) => isOutdated(kept, nowMs) || isOrphan(records, kept))
    .map(({ token }) => TOKENS.record(token.id, undefined));
  // These tokens can never become valid again, so the deletion needs no precondition.
  for (let at = 0; at < outdated.length; at += LOT) await records.change(outdated.slice(at, at + LOT));
  return outdated.length;
}

function isOutdated({ token }: security.StoredToken, nowMs: number): boolean {
  const rememberedMs = token.session === true ? 0 : REMEMBERED_MS;
  const isUsedUp = token.uses_left === 0 && nowMs - (token.created_at ?? 0) * 1000 >= rememberedMs;
  return isUsedUp || isOver(token, nowMs - rememberedMs);
}

/** Deletes outdated tokens every ten minutes while this master leads. Returns a function that stops the timer. */
export function cleanUpNowAndThen(options: {
  readonly records: RecordBook;
  readonly logger: Logger;
  nowMs(): number;
  isLeading(): boolean;
  readonly periodMs?: number | undefined;
}): () => void {
  const { records, logger, periodMs = PERIOD_MS } = options;
  const timer = setInterval(() => {
    if (!options.isLeading()) return;
    deleteOutdated(records, options.nowMs()).then(
      (count) => count > 0 && logger.info({ count }, 'tokens that counted no more are deleted'),
      (error: unknown) => {
        if (!isLossOfOffice(error)) logger.warn({ error: String(error) }, 'outdated tokens could not be deleted');
      },
    );
  }, periodMs);
  timer.unref();
  return () => clearInterval(timer);
}
