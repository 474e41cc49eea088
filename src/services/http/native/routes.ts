/** The route table of `/mesoctl/v2`. */
import { CHANGE_ROUTES } from './change-routes.js';
import type { NativeRoute } from './route.js';

export const NATIVE_ROUTES: readonly NativeRoute[] = [...CHANGE_ROUTES];
