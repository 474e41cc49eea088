/** Serves the page of notifications. A receiver's URL is a secret, of which these requests know only the name. */
import { z } from 'zod';
import type { Receiver } from '../../../../wire/gen/mesoctl-history.js';
import {
  addReceiver,
  fetchNotificationSettings,
  type NotificationChange,
  removeReceiver,
  setDestination,
  testReceiver,
} from '../../../operations/access/receivers.js';
import type { ReceiverRow } from '../../../web/access-protocol.js';
import * as field from '../../read-message.js';
import { defineRequest } from '../../request-handler.js';
import { filterRows, masterSessionOf } from '../cluster-access.js';

const receiverName = { name: field.text, role: field.text.optional() };

export const RECEIVER_REQUESTS = [
  defineRequest('listReceivers', { text: field.text }, async (context, { text }) => {
    const { destinations = [], receivers = [] } = await fetchNotificationSettings(masterSessionOf(context));
    return { ...filterRows(receivers.map(toRow), ['name', 'format', 'key'], text), destinations };
  }),
  defineRequest(
    'addReceiver',
    { ...receiverName, format: field.text, urlSecret: field.text },
    (context, { urlSecret, ...receiver }) =>
      addReceiver({ ...receiver, url_secret: urlSecret }, masterSessionOf(context)).then(toOutcome),
  ),
  defineRequest('testReceiver', receiverName, (context, receiver) =>
    testReceiver(receiver, masterSessionOf(context)).then(toOutcome),
  ),
  defineRequest('removeReceiver', receiverName, (context, receiver) =>
    removeReceiver(receiver, masterSessionOf(context)).then(toOutcome),
  ),
  defineRequest('setDestination', { destination: field.text, allowed: z.boolean() }, (context, entry) =>
    setDestination(entry, masterSessionOf(context)).then(toOutcome),
  ),
];

function toOutcome({ summary }: NotificationChange): string {
  return `${summary}.`;
}

function toRow({ delivery, format, name, role, url_secret }: Receiver): ReceiverRow {
  return {
    key: `${role ?? ''} ${name}`,
    severity: delivery?.error === undefined ? 'normal' : 'bad',
    name,
    role,
    format,
    urlSecret: url_secret,
    deliveredAt: delivery?.delivered_at ?? null,
    error: delivery?.error ?? '',
  };
}
