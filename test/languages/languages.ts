/** The examples without a client library: how each is built, following examples/README.md. */
import { join } from 'node:path';
import { execa } from 'execa';
import { projectRoot } from '../harness/process.mjs';

/** A command line. `env` is added to the default environment. */
export interface Program {
  readonly command: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface Language {
  readonly name: string;
  readonly source: string;
  /** Builds the example into `folder`, with warnings as errors. */
  build(folder: string): Promise<Program>;
}

export const BUILD_DEADLINE_MS = 600_000;

const tool = execa({ timeout: BUILD_DEADLINE_MS });
const example = (path: string) => join(projectRoot, 'examples', path);

export const LANGUAGES: readonly Language[] = [
  {
    name: 'Go',
    source: example('go/main.go'),
    async build(folder) {
      const command = join(folder, 'run-tasks');
      const go = tool({ cwd: example('go'), env: { CGO_ENABLED: '0' } });
      const { stdout: unformatted } = await go`gofmt -d ${this.source}`;
      if (unformatted !== '') throw new Error(unformatted);
      await go`go build -o ${command} .`;
      await go`go vet .`;
      return { command, args: [] };
    },
  },
  {
    name: 'JavaScript',
    source: example('javascript/run-tasks.mjs'),
    async build() {
      await tool`${process.execPath} --check ${this.source}`;
      return { command: process.execPath, args: ['--throw-deprecation', this.source] };
    },
  },
];
