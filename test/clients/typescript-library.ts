/** Installs the built SDK in a project outside the checkout, as `mesoctl/client` and as `mesoctl-client`. */
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { projectRoot } from '../harness/process.mjs';
import { buildOnce } from './build-once.js';
import type { Programs } from './libraries.js';

/** The dependencies of the released package (tools/release/npm-package.mjs) that its declarations may import. */
const DEPENDENCIES = ['@types/node', 'zod'];
const CLIENT = 'clients/typescript';
const CONFORMANCE = 'test/clients/typescript-conformance.mjs';
const EXAMPLES = 'examples/javascript';

/** Resolves with the directory of the project. */
export function createProject(): Promise<string> {
  const built = readdirSync(join(projectRoot, 'dist'), { recursive: true }).map((name) => `dist/${name}`);
  const files = ['package.json', ...built.filter((name) => /^dist\/(sdk|shared)\/.*\.js$|\.d\.ts$/.test(name))];
  const client = readdirSync(join(projectRoot, CLIENT), { recursive: true, encoding: 'utf8' }).filter((name) =>
    /^package\.json$|^dist\/.*\.(js|ts)$/.test(name),
  );
  const copy = async (project: string) => {
    writeFileSync(join(project, 'package.json'), '{"type": "module"}');
    for (const name of files) cpSync(join(projectRoot, name), join(project, 'node_modules/mesoctl', name));
    for (const name of client)
      cpSync(join(projectRoot, CLIENT, name), join(project, 'node_modules/mesoctl-client', name));
    for (const name of DEPENDENCIES) {
      const link = join(project, 'node_modules', name);
      mkdirSync(dirname(link), { recursive: true });
      symlinkSync(join(projectRoot, 'node_modules', name), link);
    }
  };
  // The links lead into this checkout, so another one cannot share the project.
  const sources = [...files, ...client.map((name) => join(CLIENT, name))];
  const products = [Buffer.from(projectRoot), ...sources.map((name) => readFileSync(join(projectRoot, name)))];
  return buildOnce('typescript', [CONFORMANCE, EXAMPLES, 'test/clients/typescript-library.ts'], copy, products);
}

export async function install(): Promise<Programs> {
  const source = join(await createProject(), 'source');
  return {
    conformance: [process.execPath, join(source, CONFORMANCE)],
    example: [process.execPath, join(source, EXAMPLES, 'run-tasks-sdk.mjs')],
    crawler: [process.execPath, join(source, EXAMPLES, 'crawler.mjs')],
    executor: [process.execPath, join(source, EXAMPLES, 'shell-executor.mjs')],
    ticker: [process.execPath, join(source, EXAMPLES, 'ticker.mjs')],
  };
}
