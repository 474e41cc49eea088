// Loads every module that each command of the installation in argv[2] can load, eagerly or lazily. Prints the missing
// dependencies of each command as JSON.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';

const root = process.argv[2];
const require = createRequire(join(root, 'package.json'));
const files = new Map();

function look(path) {
  const text = readFileSync(path, 'utf8');
  const leadsTo = [...text.matchAll(/require\("(\.[^"]+\.cjs)"\)/g)].map(([, name]) => resolve(dirname(path), name));
  const lacks = [];
  if (text.includes('mesoctl-supervisor')) lacks.push('supervisor');
  if (text.includes('require("better-sqlite3")')) lacks.push('better-sqlite3');
  try {
    require(path);
  } catch (error) {
    lacks.push(/^Cannot find module '(.+)'/.exec(error.message)?.[1] ?? error.message);
  }
  return { leadsTo, lacks };
}

function lacksOf(id) {
  const paths = new Set([join(root, 'dist/commands', `${id.replaceAll(':', '/')}.cjs`)]);
  for (const path of paths) {
    if (!files.has(path)) files.set(path, look(path));
    for (const next of files.get(path).leadsTo) paths.add(next);
  }
  return [...new Set([...paths].flatMap((path) => files.get(path).lacks))].sort();
}

const ids = Object.keys(require('./oclif.manifest.json').commands);
console.log(JSON.stringify(Object.fromEntries(ids.map((id) => [id, lacksOf(id)]))));
