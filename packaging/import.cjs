// Dynamic import for the single executable's entry script, which cannot import files (src/cli/tools/single-executable/main.ts).
module.exports = (file) => import(require('node:url').pathToFileURL(file).href);
