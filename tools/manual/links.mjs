// Generators write their links from the repository's root, where tools/tidy.mjs can check them.

/** Makes the links of `text` relative to a page in docs/reference. */
export function relativeToReference(text) {
  return text.replaceAll('](docs/reference/', '](').replaceAll('](docs/', '](../');
}
