/** Reads and changes the environment variables in the YAML text of a project document. Pure. */
import { isMap, isScalar, parseDocument, type YAMLMap } from '../../../../base/text/yaml.js';

/** A service, or a container of a pod. */
export interface VariableOwner {
  readonly name: string;
  /** The path of its `env` in the document. */
  readonly path: readonly string[];
  readonly variables: readonly Variable[];
}

export interface Variable {
  readonly name: string;
  /** Undefined if the value is not text, such as a secret reference. */
  readonly value: string | undefined;
  readonly secret: string | undefined;
}

/** Returns undefined if the text has a syntax error. It omits owners whose `env` is an alias or is invalid. */
export function readVariableOwners(text: string): readonly VariableOwner[] | undefined {
  const document = parseDocument(text);
  if (document.errors.length > 0) return undefined;
  const ownersIn = (path: readonly string[], prefix: string): VariableOwner[] =>
    entriesOf(document.getIn(path, true)).flatMap(([name, node]) => {
      if (!isMap(node)) return [];
      if (node.has('containers')) return ownersIn([...path, name, 'containers'], `${name}/`);
      const env = node.get('env', true);
      if (env !== undefined && !isMap(env)) return [];
      return { name: prefix + name, path: [...path, name, 'env'], variables: entriesOf(env).map(toVariable) };
    });
  return ownersIn(['services'], '');
}

/** Sets a variable, or removes it if `value` is undefined. The rest of the text keeps its values and comments. */
export function withVariable(text: string, { path }: VariableOwner, name: string, value: string | undefined): string {
  const document = parseDocument(text);
  if (value !== undefined) document.setIn([...path, name], document.createNode(value));
  else if (document.deleteIn([...path, name]) && (document.getIn(path) as YAMLMap).items.length === 0)
    document.deleteIn(path);
  return document.toString({ lineWidth: 0 });
}

function entriesOf(node: unknown): readonly (readonly [string, unknown])[] {
  return isMap(node) ? node.items.map(({ key, value }) => [String(key), value]) : [];
}

function toVariable([name, node]: readonly [string, unknown]): Variable {
  const secret = isMap(node) ? node.get('secret') : undefined;
  return {
    name,
    value: isScalar(node) ? (node.source ?? String(node.value)) : undefined,
    secret: typeof secret === 'string' ? secret : undefined,
  };
}
