export type AccessRequest = never;

export type AccessResponses = Readonly<Record<never, never>>;
