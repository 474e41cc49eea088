import type { RequestHandler } from '../request-handler.js';

export const DRAIN_REQUESTS: readonly RequestHandler[] = [];
