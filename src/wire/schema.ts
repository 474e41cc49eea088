/**
 * Runtime descriptors of the wire messages, defined by the generated files in gen/ and read by the codecs. The only
 * logic here builds indexes. In memory, a message is a plain object keyed by the proto's snake_case names. Absent
 * optional, repeated and map fields are `undefined`, never null.
 */
export type ScalarName =
  'double' | 'float' | 'int32' | 'uint32' | 'sint32' | 'int64' | 'uint64' | 'sint64' | 'bool' | 'string' | 'bytes';

export type FieldLabel = 'required' | 'optional' | 'repeated' | 'map';

interface FieldCommon {
  readonly no: number;
  readonly name: string;
  readonly label: FieldLabel;
  /** Key type of a map field. */
  readonly key?: 'string' | 'int32' | 'uint32' | 'int64' | 'uint64' | 'bool';
  /** The default value declared in the .proto file. */
  readonly default?: string | number | boolean;
  readonly deprecated?: true;
  readonly oneof?: string;
}

export type Field =
  | (FieldCommon & { readonly kind: 'scalar'; readonly scalar: ScalarName })
  | (FieldCommon & { readonly kind: 'enum'; readonly enum: EnumType<string> })
  // biome-ignore lint/suspicious/noExplicitAny: a table of messages of every shape.
  | (FieldCommon & { readonly kind: 'message'; readonly message: MessageType<any> });

export interface EnumType<Name extends string> {
  readonly fullName: string;
  readonly numberOf: ReadonlyMap<Name, number>;
  readonly nameOf: ReadonlyMap<number, Name>;
  /** Fallback for unknown values. Without one, they are dropped, or rejected in a required field. */
  readonly unknown?: Name | undefined;
}

/** A message type; `T` is the shape of its plain objects. */
export interface MessageType<T extends object> {
  readonly fullName: string;
  /** The fields, ordered by field number. Built lazily. */
  readonly fields: readonly Field[];
  readonly byNumber: ReadonlyMap<number, Field>;
  readonly byName: ReadonlyMap<string, Field>;
  /** Generated fast-path loops, for the types that are sent for every task. */
  readonly unrolled?: Unrolled<object> | undefined;
  /** Phantom field that carries `T`. Never set at runtime. */
  readonly shape?: T;
}

/**
 * Unrolled codec loops for one type (DESIGN.md). They only access properties by name; the codec's closures in
 * `byNumber` process the values.
 */
export interface Unrolled<T> {
  write(writer: unknown, message: T, byNumber: FieldClosures, unset: (name: string) => never): void;
  /** Reads up to `reader.end` into an empty message. Returns whether all required fields are present. */
  read(reader: Tags, message: T, byNumber: FieldClosures, other: OtherTag): boolean;
}

// biome-ignore lint/suspicious/noExplicitAny: each field has a type of its own.
type FieldClosures = readonly any[];

// biome-ignore lint/suspicious/noExplicitAny: the reader and the message that `read` was given.
type OtherTag = (reader: any, message: any, tag: number) => void;

interface Tags {
  readonly position: number;
  readonly end: number;
  tag(): number;
}

export function enumType<Name extends string>(
  fullName: string,
  values: Readonly<Record<Name, number>>,
  unknown?: NoInfer<Name>,
): EnumType<Name> {
  const entries = Object.entries(values) as [Name, number][];
  const nameOf = new Map(entries.map(([name, number]) => [number, name]));
  return { fullName, numberOf: new Map(entries), nameOf, unknown };
}

class LazyMessageType<T extends object> implements MessageType<T> {
  #fields: readonly Field[] | undefined;
  #byNumber: ReadonlyMap<number, Field> | undefined;
  #byName: ReadonlyMap<string, Field> | undefined;

  constructor(
    readonly fullName: string,
    private readonly build: () => readonly Field[],
    readonly unrolled: Unrolled<T> | undefined,
  ) {}

  get fields(): readonly Field[] {
    this.#fields ??= this.build();
    return this.#fields;
  }

  get byNumber(): ReadonlyMap<number, Field> {
    this.#byNumber ??= new Map(this.fields.map((field) => [field.no, field]));
    return this.#byNumber;
  }

  get byName(): ReadonlyMap<string, Field> {
    this.#byName ??= new Map(this.fields.map((field) => [field.name, field]));
    return this.#byName;
  }
}

export function messageType<T extends object>(
  fullName: string,
  build: () => readonly Field[],
  unrolled?: Unrolled<T>,
): MessageType<T> {
  return new LazyMessageType<T>(fullName, build, unrolled);
}

/** Maps each field with `make` into an array indexed by field number. */
export function byFieldNumber<Made>(
  type: MessageType<object>,
  make: (field: Field) => Made,
): readonly (Made | undefined)[] {
  return Array.from({ length: (type.fields.at(-1)?.no ?? 0) + 1 }, (_, no) => {
    const field = type.byNumber.get(no);
    return field && make(field);
  });
}
