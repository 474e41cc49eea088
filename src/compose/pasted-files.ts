/** The files of a project that was pasted into the web UI: its `.env`, and nothing from the server's disk. Pure. */
import { reject } from '../base/rejection.js';
import { NO_LOCAL_FILES } from '../services/formats/parse-definitions.js';
import { findBuildOwner } from './convert-build.js';
import type { Diagnostics } from './diagnostics.js';
import { resolveLocal } from './local-paths.js';
import type { Project, Service } from './project.js';
import { DEPLOY_LOCALLY, type UserFiles } from './user-files.js';

/** The directory of pasted text. No project name can be derived from it, so the text or the user must give one. */
export const PASTED_DIRECTORY = '/_';
const ENV_PATH = `${PASTED_DIRECTORY}/.env`;

export const BUILD_REFUSAL = `the web UI cannot build an image: name one with "image", or ${DEPLOY_LOCALLY}`;
const BIND_REFUSAL = `the web UI cannot read a local path: use a named volume for data and "configs" with "content" for a file, or ${DEPLOY_LOCALLY}`;
const FILE_REFUSALS = {
  configs: `the web UI cannot read a local file: put its text into "content", or ${DEPLOY_LOCALLY}`,
  secrets: `the web UI cannot read a local file: name a variable of .env with "environment", or ${DEPLOY_LOCALLY}`,
};

/** `env` is the text of the `.env`, which is empty if the user has none. */
export function createPastedFiles(env: string): UserFiles {
  const refuse = () => reject('invalid', `the web UI reads no local files, so ${DEPLOY_LOCALLY}`);
  const readText = (path: string) => (path === ENV_PATH && env.trim() !== '' ? env : undefined);
  return {
    isPasted: true,
    homeDirectory: () => `${PASTED_DIRECTORY}/~`,
    exists: (path) => readText(path) !== undefined,
    typeOf: (path) => (readText(path) === undefined ? undefined : 'file'),
    modeOf: () => undefined,
    readText,
    readSecret: refuse,
    readEntries: refuse,
    createInliner: () => NO_LOCAL_FILES,
  };
}

/**
 * Reports each key of the enabled services that needs the user's disk. Otherwise the converter would take such a path
 * for a missing one, and give the service an empty directory.
 */
export function refuseLocalFiles(project: Project, root: Diagnostics): void {
  for (const service of project.services) {
    const { keys, name } = service;
    const report = root.at('services', name);
    const builder = findBuildOwner(service, project);
    if (builder !== undefined) root.at('services', builder.name, 'build').fail(BUILD_REFUSAL);
    for (const [i, { source, type }] of (keys.volumes ?? []).entries())
      if (type === 'bind' && source !== '' && !source.startsWith('/')) report.at('volumes', i).fail(BIND_REFUSAL);
    for (const section of ['configs', 'secrets'] as const)
      for (const { source } of keys[section] ?? [])
        if (project[section].get(source)?.file) root.at(section, source, 'file').fail(FILE_REFUSALS[section]);
    checkEnvFiles(service, project.options.files, report.at('env_file'));
  }
}

function checkEnvFiles({ keys }: Service, files: UserFiles, report: Diagnostics): void {
  let readsEnv = false;
  for (const [i, { path, required }] of (keys.env_file ?? []).entries()) {
    const { fail, warn } = report.at(i);
    if (resolveLocal(files, PASTED_DIRECTORY, path) === ENV_PATH) {
      // Each spelling of the path would parse the text again.
      if (readsEnv && !keys.env_file?.slice(0, i).some((one) => one.path === path))
        fail('.env is listed twice: remove one');
      else if (required && !files.exists(ENV_PATH)) fail('the service needs .env: paste or upload it');
      readsEnv = true;
    } else if (required)
      fail(`the web UI cannot read ${path}: paste its text as .env and write "env_file: .env", or ${DEPLOY_LOCALLY}`);
    else warn(`the web UI cannot read ${path}, so this optional file is skipped`);
  }
}
