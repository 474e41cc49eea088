// The gRPC library and the CSI definitions, which install-csi.ts caches outside the checkout.
import { createRequire } from 'node:module';
import { join } from 'node:path';

/** Returns @grpc/grpc-js and the package csi.v1. Messages have the field names of csi.proto, and absent ones are null. */
export function loadCsi(libraries) {
  const load = createRequire(join(libraries, 'package.json'));
  const grpc = load('@grpc/grpc-js');
  const options = { keepCase: true, longs: Number, enums: String, defaults: true };
  const definitions = load('@grpc/proto-loader').loadSync(join(libraries, 'csi.proto'), options);
  return { grpc, csi: grpc.loadPackageDefinition(definitions).csi.v1 };
}

/** An error that the caller receives as a gRPC status. */
export class StatusError extends Error {
  /** @param {string} status The name of the code, such as NOT_FOUND. */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

export function requireFields(request, ...names) {
  const missing = names.find((name) => request[name] === null || request[name].length === 0);
  if (missing !== undefined) throw new StatusError('INVALID_ARGUMENT', `${missing} is required`);
}
