#!/usr/bin/env -S node --
// The command of the npm package. From the line above npm makes one for Windows, too, which it cannot of the shell script that run.js begins as.
if (Number.parseInt(process.versions.node, 10) < 22) {
  // The SQLite of this package would end an older Node with a segmentation fault.
  console.error(`mesoctl: this package needs Node 22 or newer, and this is ${process.version}: see docs/install.md`);
  process.exit(78);
}
await import('./run.js');
