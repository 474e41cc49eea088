import type { RequestHandler } from '../request-handler.js';

export const SEARCH_REQUESTS: readonly RequestHandler[] = [];
