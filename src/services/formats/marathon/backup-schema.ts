/** Schema of the `backup` key of apps and projects. The value is stored without conversion. Pure. */
import { z } from 'zod';
import { isRejection } from '../../../base/rejection.js';
import { parseSecretReference } from '../../../security/secrets/secret-rules.js';
import { KEEP_PERIODS } from '../../../wire/backup-task.js';
import { parseMaxPause } from '../../../wire/volume-transfer.js';
import { validateSchedule } from '../../spec/schedule/next-due.js';
import { count, nonEmptyText } from '../../spec/schemas/schema.js';

export const backupSchema = z
  .strictObject({
    secret: nonEmptyText,
    cron: nonEmptyText.optional(),
    timezone: nonEmptyText.optional(),
    keep: z
      .strictObject(Object.fromEntries(KEEP_PERIODS.map((period) => [period, count.min(1).optional()])))
      .optional(),
    max_pause: nonEmptyText.max(64).optional(),
    exclude: z.array(nonEmptyText).max(500).optional(),
  })
  .superRefine(({ cron, max_pause, secret, timezone = 'UTC' }, context) => {
    const fail = (key: string, message: string) => context.addIssue({ code: 'custom', path: [key], message });
    for (const [key, value] of Object.entries({
      secret: parseSecretReference(secret),
      max_pause: parseMaxPause(max_pause),
    }))
      if (isRejection(value)) fail(key, value.message);
    const error = cron && validateSchedule({ cron, timezone, dialect: 'vixie' }, 0);
    if (error) fail(error.key, error.message);
  });
