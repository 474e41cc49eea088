// The entry point of the API reference: the package's exports, and the unexported types that its methods return.
export * from '../../../src/sdk/index.js';

/** The types of the API for apps and jobs. The package does not export these names: use {@link ResponseOf}. */
export type * as responses from './responses.js';
