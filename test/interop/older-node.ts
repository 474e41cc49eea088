import { join } from 'node:path';
import { installFromConda } from '../harness/conda.js';

/** Returns a Node for the npm package mesos-framework, which the HTTP client of Node 26.15 breaks. */
export async function installOlderNode(): Promise<string> {
  return join(await installFromConda('nodejs', 20), 'node');
}
