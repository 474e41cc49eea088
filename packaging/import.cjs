// For the script of the one file, which cannot import a file itself (src/cli/one-file/main.ts).
module.exports = (file) => import(require('node:url').pathToFileURL(file).href);
