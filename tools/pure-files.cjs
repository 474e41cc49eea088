// The source files that may neither perform I/O nor read the clock. Their only list is the override in .oxlintrc.json,
// because the linter's configuration cannot import one. The import rules and tools/tidy.mjs read it from here.
const { overrides } = require('../.oxlintrc.json');

/** Converts a glob to the source of a regular expression. */
function patternOf(glob) {
  return `^${glob.replaceAll('.', '\\.').replaceAll(/\*\*\/\*|\*/g, (stars) => (stars === '*' ? '[^/]*' : '.*'))}$`;
}

exports.PURE_FILES = overrides[0].files.map(patternOf);
