#!/usr/bin/env -S node --
// The command of the npm package. From the line above npm makes one for Windows, too, which it cannot of the shell script that run.js begins as.
await import('./run.js');
