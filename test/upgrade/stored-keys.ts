/** Lists the keys and literal values that the types of stored-types.ts allow, including those of optional fields. */
import { join } from 'node:path';
import ts from 'typescript';
import { projectRoot } from '../harness/process.mjs';
import type { Surface } from './written-surface.js';

const TYPES_FILE = join(projectRoot, 'test/upgrade/stored-types.ts');
/** Stored types that their modules do not export, by the name in the recorded lists. Update the file and the type after a rename. */
const PRIVATE_TYPES: Readonly<Record<string, readonly [file: string, type: string]>> = {
  'services/instance-pages': ['src/services/store/instance-pages.ts', 'StoredInstancePage'],
  'services/journal': ['src/services/store/instance-journal.ts', 'StoredPageChanges'],
  'services/originals': ['src/services/store/record-codec.ts', 'StoredOriginals'],
  'containers/network-owner': ['src/runtime/network/container-networks.ts', 'Owner'],
  'containers/network-guest': ['src/runtime/network/container-networks.ts', 'NestedMember'],
  'containers/project': ['src/runtime/disk/projects.ts', 'StoredProject'],
  'containers/cni-plan': ['src/runtime/network/cni/cni-network.ts', 'CniPlan'],
  'containers/docker-semantics': ['src/runtime/docker-semantics/docker-launches.ts', 'DockerRecord'],
  'containers/rootless-network': ['src/runtime/network/rootless-networks.ts', 'NetworkRecord'],
  'containers/live-volumes': ['src/runtime/volumes/live-volumes.ts', 'Attachment'],
  'agent/forwarding': ['src/runtime/network/forwarding.ts', 'GuardRecord'],
  'agent/secret-values': ['src/daemon/agent/shell/secret-value-store.ts', 'StoredSecret'],
  'services/files': ['src/services/store/file-contents.ts', 'StoredFile'],
  'containers/file-mount-points': ['src/runtime/volumes/file-mount-points.ts', 'MountPoint'],
  'containers/oom-group': ['src/runtime/cgroups/oom-groups.ts', 'OomGroupRecord'],
  'master/usage': ['src/daemon/master/usage/usage-ledger.ts', 'StoredDay'],
};

const OPTIONS: ts.CompilerOptions = {
  module: ts.ModuleKind.NodeNext,
  strict: true,
  lib: ['lib.es5.d.ts'],
  types: [],
};

/** Returns paths such as `$.app.spec.cmd` and `$.rollout.state = "paused"`, for each stored type. */
export function readStoredKeys(): Surface {
  const privateTypes = Object.entries(PRIVATE_TYPES);
  const files = [TYPES_FILE, ...privateTypes.map(([, [file]]) => join(projectRoot, file))];
  const program = ts.createProgram(files, OPTIONS, hostWithoutPackages());
  const checker = program.getTypeChecker();
  const declaredType = (file: string, name: string): ts.Type => {
    const declaration = program
      .getSourceFile(file)
      ?.statements.find(
        (one) => (ts.isInterfaceDeclaration(one) || ts.isTypeAliasDeclaration(one)) && one.name.text === name,
      );
    if (declaration === undefined)
      throw new Error(`${file} declares no type ${name}; update test/upgrade/stored-keys.ts`);
    return checker.getTypeAtLocation(declaration);
  };
  const types = [
    ...declaredType(TYPES_FILE, 'StoredTypes')
      .getProperties()
      .map((field) => [field.name, checker.getTypeOfSymbol(field)] as const),
    ...privateTypes.map(([name, [file, type]]) => [name, declaredType(join(projectRoot, file), type)] as const),
  ];
  return Object.fromEntries(types.map(([name, type]) => [name, [...new Set(pathsOf(checker, type, '$'))].sort()]));
}

function pathsOf(checker: ts.TypeChecker, type: ts.Type, path: string): readonly string[] {
  if (type.isUnion()) return type.types.flatMap((member) => pathsOf(checker, member, path));
  if (type.isStringLiteral()) return [`${path} = "${type.value}"`];
  if ((type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) === 0) return [];
  const item = type.getNumberIndexType();
  if (item !== undefined) return pathsOf(checker, item, `${path}[]`);
  const value = type.getStringIndexType();
  if (value !== undefined) return pathsOf(checker, value, `${path}.*`);
  return type.getProperties().flatMap((field) => {
    const fieldPath = `${path}.${field.name}`;
    return [fieldPath, ...pathsOf(checker, checker.getTypeOfSymbol(field), fieldPath)];
  });
}

/** No stored type comes from a package, and parsing the declarations of packages would take most of the time. */
function hostWithoutPackages(): ts.CompilerHost {
  const host = ts.createCompilerHost(OPTIONS);
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
  host.resolveModuleNameLiterals = (literals, importer) =>
    literals.map(({ text }) => {
      const resolvedFileName = join(importer, '..', text.replace(/\.js$/, '.ts'));
      return { resolvedModule: text.startsWith('.') ? { resolvedFileName, extension: ts.Extension.Ts } : undefined };
    });
  return host;
}
