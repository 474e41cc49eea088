/** The five examples: how each is built, following examples/README.md, and how it is made to trust a CA. */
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
  /** Configures the program to trust the certificates in a PEM file. If absent, SSL_CERT_FILE is used. */
  trusting?(program: Program, pemFile: string): Promise<Program>;
}

export const BUILD_DEADLINE_MS = 600_000;
const GO_PATH = '/usr/share/gocode';
const JACKSON = ['core', 'databind', 'annotations'].map((part) => `/usr/share/java/jackson-${part}.jar`);
/** These programs run for seconds, so the optimizing compiler and parallel GC of the JVM cost more than they save. */
const QUICK_JVM = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];
const QUICK_JDK_TOOL = QUICK_JVM.map((option) => `-J${option}`);

const tool = execa({ timeout: BUILD_DEADLINE_MS });
const example = (path: string) => join(projectRoot, 'examples', path);

export const LANGUAGES: readonly Language[] = [
  {
    name: 'C++',
    source: example('cpp/run_tasks.cpp'),
    async build(folder) {
      const command = join(folder, 'run-tasks');
      const library = (await tool`pkg-config --cflags --libs cpp-httplib`).stdout.trim().split(/\s+/);
      await tool`g++ -std=c++17 -Wall -Wextra -Wpedantic -Werror -o ${command} ${this.source} ${library}`;
      return { command, args: [] };
    },
  },
  {
    name: 'Go',
    source: example('go/main.go'),
    async build(folder) {
      const command = join(folder, 'run-tasks');
      const go = tool({ env: { GO111MODULE: 'off', GOPATH: GO_PATH, GOFLAGS: '', CGO_ENABLED: '0' } });
      const { stdout: unformatted } = await go`gofmt -d ${this.source}`;
      if (unformatted !== '') throw new Error(unformatted);
      await go`go build -o ${command} ${this.source}`;
      await go`go vet ${this.source}`;
      return { command, args: [] };
    },
  },
  {
    name: 'Java',
    source: example('java/RunTasks.java'),
    async build(folder) {
      await tool`javac ${QUICK_JDK_TOOL} -Xlint:all -Werror -cp ${JACKSON.join(':')} -d ${folder} ${this.source}`;
      return { command: 'java', args: [...QUICK_JVM, '-cp', [folder, ...JACKSON].join(':'), 'RunTasks'] };
    },
    async trusting(program, pemFile) {
      const store = `${pemFile}.p12`;
      await tool`keytool ${QUICK_JDK_TOOL} -importcert -noprompt -file ${pemFile} -keystore ${store} -storepass changeit`;
      const options = [`-Djavax.net.ssl.trustStore=${store}`, '-Djavax.net.ssl.trustStorePassword=changeit'];
      return { ...program, args: [...options, ...program.args] };
    },
  },
  {
    name: 'JavaScript',
    source: example('javascript/run-tasks.mjs'),
    async build() {
      await tool`${process.execPath} --check ${this.source}`;
      return { command: process.execPath, args: ['--throw-deprecation', this.source] };
    },
    trusting: async (program, pemFile) => ({ ...program, env: { NODE_EXTRA_CA_CERTS: pemFile } }),
  },
  {
    name: 'Python',
    source: example('python/run_tasks.py'),
    async build(folder) {
      await tool`python3 -W error -X ${`pycache_prefix=${folder}`} -m py_compile ${this.source}`;
      return { command: 'python3', args: ['-W', 'error', this.source] };
    },
  },
];
