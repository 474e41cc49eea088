export type DrainRequest = never;

export type DrainResponses = Readonly<Record<never, never>>;
