/** Matches the random part of a run's short name, such as `large/nl1b46`. */
export const RUN_SUFFIX = /(?<=\w\/)[0-9a-z]{6}\b/;
