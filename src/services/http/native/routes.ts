/** The route table of `/mesoctl/v2`. */
import type { NativeRoute } from './route.js';

export const NATIVE_ROUTES: readonly NativeRoute[] = [];
