/** Handles the buttons of apps and jobs. */
import { z } from 'zod';
import { findServicesClient } from '../../../services/api/connection/find-client.js';
import { changeApp, changeJob } from '../../control/change-services.js';
import { count, text } from '../read-message.js';
import { defineRequest } from '../request-handler.js';
import { explainLockedApp } from './locked-app.js';

const force = z.boolean();
const appChange = z.discriminatedUnion('action', [
  z.object({ action: z.literal('scale'), instances: count, force }),
  z.object({ action: z.literal('restart'), force }),
  z.object({ action: z.literal('rollback'), version: text, from: text, force }),
  z.object({ action: z.enum(['promote', 'pause', 'resume', 'abort']) }),
  z.object({ action: z.literal('delete') }),
]);
const jobChange = z.discriminatedUnion('action', [
  z.object({ action: z.enum(['run', 'suspend', 'resume', 'delete']) }),
  z.object({ action: z.enum(['stop', 'retry']), run: text }),
]);

export const WORKLOAD_REQUESTS = [
  defineRequest('changeApp', { app: text, change: appChange }, async (context, request, signal) => ({
    warnings: await changeApp(await findServicesClient(context, signal), request, signal).catch((error: unknown) => {
      throw explainLockedApp(error, request.app, 'choose to replace it');
    }),
  })),
  defineRequest('changeJob', { job: text, change: jobChange }, async (context, request, signal) => {
    await changeJob(await findServicesClient(context, signal), request, signal);
    return {};
  }),
];
