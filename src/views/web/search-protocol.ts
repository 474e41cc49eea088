export type SearchRequest = never;

export type SearchResponses = Readonly<Record<never, never>>;
