/** The installed libraries. `MESOCTL_TEST_LIBRARIES=python,java` selects some of them. */

/** Command lines of programs that are built against an installed library. */
export interface Programs {
  /** See conformance-program.ts. */
  readonly conformance: readonly string[];
  /** The framework in examples/. */
  readonly example: readonly string[];
  /** The crawler and the shell executor in examples/. */
  readonly crawler: readonly string[];
  readonly executor: readonly string[];
  /** The framework of docs/frameworks/complete-framework.md. */
  readonly ticker: readonly string[];
}

export interface Library {
  readonly name: string;
  readonly programs: Programs;
}

export const BUILD_TIMEOUT_MS = 1_800_000;

/** Each one has a module NAME-library.ts in this folder. */
export const LIBRARIES = process.env.MESOCTL_TEST_LIBRARIES?.split(',') ?? ['python', 'java', 'cpp', 'typescript'];

export function installLibraries(): Promise<Library[]> {
  return Promise.all(LIBRARIES.map(async (name) => ({ name, programs: await installLibrary(name) })));
}

export async function installLibrary(name: string): Promise<Programs> {
  return (await import(`./${name}-library.ts`)).install();
}
