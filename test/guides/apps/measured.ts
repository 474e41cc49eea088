/** Matches the last two columns of `mesoctl app list`, which hold measured usage. */
export const USAGE_COLUMNS = /(?<= {2})(?:[\d.]+|-) +(?:[\d.]+[KMG]?|-)$/;
