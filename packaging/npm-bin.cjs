#!/usr/bin/env -S node --
// Entry point of the npm package. npm can generate a Windows shim from this shebang, but not from the shell preamble of run.js.
require('../dist/cli/start.cjs').restartMasterWithHeapFlags();
require('./run.js');
