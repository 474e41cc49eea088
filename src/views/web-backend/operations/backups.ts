import type { RequestHandler } from '../request-handler.js';

export const BACKUP_REQUESTS: readonly RequestHandler[] = [];
