/** Describes an offer. Pure. */

import { formatCount, shortId } from '../../../base/text/format.js';
import { formatAmountList } from '../amounts.js';
import { describeOfferEnd } from '../entities/offer.js';
import type { OfferRow } from '../rows.js';
import { type Details, detailFields, linkSpan, timeSpan } from './details.js';
import { namedLink } from './values.js';

export function offerDetails(row: OfferRow): Details {
  const { offer, agentName, end, frameworkName, hostname, key, note, severity } = row;
  const { expires_at, made_at, unavailable_at } = offer;
  const expiry = expires_at === undefined ? [', never expires'] : [', expires in ', timeSpan(expires_at, 'remaining')];
  return {
    name: shortId(key),
    status: end
      ? [describeOfferEnd(end, made_at)]
      : ['held for ', timeSpan(made_at, 'age'), ...expiry, note === '' || note === 'held' ? '' : `: ${note}`],
    severity,
    fields: detailFields([
      ['Framework', namedLink('frameworks', offer.framework_id.value, frameworkName)],
      ['Role', linkSpan('roles', offer.role)],
      ['Agent', namedLink('agents', offer.agent_id.value, agentName ?? hostname)],
      ['Maintenance', unavailable_at !== undefined && ['in ', timeSpan(unavailable_at, 'remaining')]],
      ['Created', timeSpan(made_at)],
      ['Resources', formatAmountList(offer.resources)],
      ['Ports', formatCount(offer.ports ?? 0)],
      ['Reserved part', formatAmountList(offer.reserved)],
      ['Revocable part', formatAmountList(offer.revocable)],
    ]),
    sections: [],
  };
}
