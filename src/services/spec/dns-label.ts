/** The DNS labels of apps and jobs, built as mesos-dns builds them. Pure. */

import { getOrInsert } from '../../base/get-or-insert.js';
import { taskNameOf } from './app-id.js';

export const MAX_DNS_LABEL_LENGTH = 63;

/**
 * Converts text to a DNS label: "Web.shop_1" becomes "web-shop-1". When truncating, dashes at the cut are replaced by
 * the characters that follow them.
 */
export function toDnsLabel(text: string, maxLength = MAX_DNS_LABEL_LENGTH): string {
  const letters = text
    .replaceAll(/[._]/g, '-')
    .replaceAll(/[^a-zA-Z0-9-]/g, '')
    .toLowerCase()
    .replace(/^-+/, '');
  const head = letters.slice(0, maxLength).replace(/-+$/, '');
  const tail = letters.slice(maxLength).replace(/^-+/, '');
  return `${head}${tail.slice(0, maxLength - head.length)}`.replace(/-+$/, '');
}

/** Label cache, keyed by definition, because each new app is compared with all others. */
const labels = new WeakMap<object, string>();

/** Returns "web-shop" for the app "/shop/web" and for the job "shop.web". Different ids can have the same label. */
export function appOrJobDnsLabel(spec: { readonly id: string }): string {
  return getOrInsert(labels, spec, () =>
    toDnsLabel(taskNameOf(spec.id.startsWith('/') ? spec.id : spec.id.replaceAll('.', '/'))),
  );
}
