import type { RequestHandler } from '../request-handler.js';

export const ACCESS_REQUESTS: readonly RequestHandler[] = [];
