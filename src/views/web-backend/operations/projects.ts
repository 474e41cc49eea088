/** Handles the buttons of projects. */
import { z } from 'zod';
import { findServicesClient } from '../../../services/api/connection/find-client.js';
import { changeProject } from '../../control/change-services.js';
import { count, text } from '../read-message.js';
import { defineRequest } from '../request-handler.js';

const force = z.boolean();
const projectChange = z.discriminatedUnion('action', [
  z.object({ action: z.enum(['promote', 'abort']), from: count }),
  z.object({ action: z.enum(['stop', 'start']), from: count, force }),
  z.object({ action: z.literal('rollback'), from: count, release: count, accept_data_risk: z.boolean() }),
]);

export const PROJECT_REQUESTS = [
  defineRequest('changeProject', { project: text, change: projectChange }, async (context, request, signal) => {
    await changeProject(await findServicesClient(context, signal), request, signal);
    return {};
  }),
];
