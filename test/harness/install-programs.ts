/** Global setup of a tier with `conda` packages or `installers`. A worker in a private network cannot download. */
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { TIERS } from '../tiers.mjs';
import { installFromConda } from './conda.js';

export async function setup(project: TestProject): Promise<void> {
  const tier = TIERS.find(({ name }) => name === project.name);
  // An error here would abort all tiers. The tests that need the program fail instead.
  const report = (name: string) => (error: unknown) => process.stderr.write(`Cannot install ${name}: ${error}\n`);
  for (const [name, major] of Object.entries(tier?.conda ?? {}))
    await installFromConda(name, major).catch(report(name));
  for (const path of tier?.installers ?? []) {
    const { install } = await project.import<{ install: () => Promise<unknown> }>(
      join(project.config.root, 'test', path),
    );
    await install().catch(report(`the programs of ${path}`));
  }
}
