const { PURE_FILES } = require('./tools/pure-files.cjs');

// Import direction (see src/DESIGN.md). Each top-level module of src may import only the modules listed for it.
const layers = {
  base: [],
  security: ['base', 'wire'],
  net: ['base', 'security'],
  wire: ['base'],
  raft: ['base', 'security', 'net', 'wire'],
  offers: ['base', 'wire'],
  http: ['base', 'security', 'net', 'wire'],
  csi: ['base', 'net', 'wire'],
  simulator: ['base', 'wire', 'offers'],
  runtime: ['base', 'security', 'net', 'wire', 'offers', 'csi'],
  client: ['base', 'security', 'net', 'wire', 'offers'],
  views: ['base', 'security', 'net', 'wire', 'offers', 'client', 'services', 'compose'],
  services: ['base', 'security', 'net', 'wire', 'offers', 'http', 'csi', 'client'],
  daemon: [
    'base',
    'security',
    'net',
    'wire',
    'raft',
    'offers',
    'http',
    'csi',
    'runtime',
    'client',
    'views',
    'services',
  ],
  compose: ['base', 'net', 'wire', 'runtime', 'services'],
  cli: [
    'base',
    'security',
    'net',
    'wire',
    'offers',
    'simulator',
    'runtime',
    'client',
    'daemon',
    'views',
    'services',
    'compose',
  ],
  sdk: ['base', 'net', 'wire', 'offers', 'client', 'services'],
  commands: ['base', 'security', 'net', 'wire', 'client', 'daemon', 'runtime', 'views', 'services', 'cli'],
};

// The folders of each core, in dependency order: a folder may import those before it. Among a core's top-level files,
// only master-core.ts or agent-core.ts, which assembles the core, imports folders. No folder imports that file.
const cores = {
  'daemon/master/core':
    'metrics model validation step read events offers tasks claims operations frameworks agents registry watchers schedulers operators',
  'daemon/agent/core': 'model step updates operations tasks checks executors commands lifecycle registration',
};

function orderOf([core, order]) {
  const folders = order.split(' ');
  const rule = (name, from, allowed) => ({
    name: `order-${name}`,
    comment: `in src/${core} ${name} may import ${allowed.join(', ') || 'no folder'}`,
    severity: 'error',
    from,
    to: { path: `^src/${core}/([^/]+/|[a-z]+-core)`, pathNot: allowed.map((folder) => `^src/${core}/${folder}/`) },
  });
  return [
    rule('files', { path: `^src/${core}/[^/]+$`, pathNot: '-core.ts$' }, []),
    ...folders.map((name, i) => rule(name, { path: `^src/${core}/${name}/` }, folders.slice(0, i + 1))),
  ];
}

// The layers within a folder, lowest first: each may import only those before it. "." stands for the folder's own files.
// Where it is not listed, every layer may import them. Nothing may import a folder that is not listed.
const folderLayers = {
  cli: 'shared cluster access workloads inspect tools',
  'cli/shared': 'args output errors input files sessions list tasks logs waiting',
  'cli/cluster': 'agent daemon framework maintenance master offer quota store upgrade',
  'cli/access': 'context account proxy security team',
  'cli/workloads': 'image sandbox task secret launch route app job volume storage project deploy',
  'cli/inspect': 'events notify problem show top why',
  'cli/tools': 'completion dev emulate import migrate simulate single-executable',
  daemon: 'config metrics lifecycle libprocess link http auth master agent ingress emulator dev',
  services: 'spec formats records api placement diagnosis plan compat core jobs store auth shell dns http .',
  'services/spec': '. schedule secrets images schemas network rules completion',
  'services/formats': 'marathon metronome native .',
  'services/placement': '. backfill task matching',
  'services/core':
    'model restore/record protocol state step decisions validation events instances reservations restore volumes storage apps rollouts agents status changes reconcile offers takeover read projects .',
  'services/jobs': '.',
  'services/http': '. marathon metrics metronome extension native server',
};

function layersOf([parent, order]) {
  const names = order.split(' ');
  const pathOf = (name) => (name === '.' ? `^src/${parent}/[^/]+$` : `^src/${parent}/${name}/`);
  return names.map((name, i) => {
    const allowed = [...(names.includes('.') ? [] : ['.']), ...names.slice(0, i + 1)];
    // The client loads compat on demand, which 'api-loads-compat-lazily' enforces.
    if (name === 'api') allowed.push('compat');
    return {
      name: `layer-${parent}/${name}`,
      comment: `in src/${parent} ${name} may import ${allowed.join(', ')}`,
      severity: 'error',
      from: { path: pathOf(name) },
      to: { path: `^src/${parent}/`, pathNot: allowed.map(pathOf) },
    };
  });
}

module.exports = {
  forbidden: [
    {
      name: 'no-cycles',
      comment: 'Import cycles are forbidden, including type-only ones. Move the shared declarations to a lower file.',
      severity: 'error',
      from: { path: '^src' },
      to: { circular: true },
    },
    {
      name: 'no-unresolved',
      severity: 'error',
      from: { path: '^src' },
      // The SDK refers to the types of `node` with a triple-slash directive.
      to: { couldNotResolve: true, pathNot: '^node$' },
    },
    ...Object.entries(layers).map(([layer, allowed]) => ({
      name: `direction-${layer}`,
      comment: `src/${layer} may import ${allowed.join(', ') || 'nothing else'}`,
      severity: 'error',
      from: { path: `^src/${layer}/` },
      to: { path: '^src/', pathNot: [`^src/${layer}/`, ...allowed.map((name) => `^src/${name}/`)] },
    })),
    ...Object.entries(cores).flatMap(orderOf),
    ...Object.entries(folderLayers).flatMap(layersOf),
    { name: 'no-tests-in-source', severity: 'error', from: { path: '^src' }, to: { path: '^(test|tools|examples)/' } },
    {
      name: 'core-is-pure',
      severity: 'error',
      from: { path: PURE_FILES },
      to: { dependencyTypes: ['core'] },
    },
    {
      name: 'core-knows-no-system',
      severity: 'error',
      from: { path: PURE_FILES },
      to: { path: '^src/(base/system|net/(?!address))' },
    },
    {
      name: 'isolator-definitions-stay-light',
      comment: 'The CLI and the master read the isolator definitions. Export implementations from factories.ts.',
      severity: 'error',
      from: { path: '^src/runtime/isolators/definitions?\\.ts$' },
      to: {
        path: '^src/runtime/',
        pathNot: '/(definition|flag-kinds)\\.ts$',
        dependencyTypesNot: ['type-only'],
      },
    },
    {
      name: 'ink-stays-in-views',
      severity: 'error',
      from: { pathNot: '^src/views/' },
      to: { path: 'node_modules/(ink|react)/' },
    },
    {
      name: 'only-masters-show',
      comment: 'In src/daemon, only master/views may import src/views, and never its terminal code.',
      severity: 'error',
      from: { path: '^src/daemon/', pathNot: '^src/daemon/master/views/' },
      to: { path: '^src/views/' },
    },
    {
      name: 'clients-use-the-api',
      comment: 'Of src/services, clients import only spec, formats, records and api, except to start the scheduler.',
      severity: 'error',
      from: {
        path: '^src/(cli|commands|compose|daemon|sdk|views)/',
        pathNot: '^src/cli/cluster/daemon/run-services\\.ts$',
      },
      to: { path: '^src/services/', pathNot: '^src/services/(spec|formats|records|api)/' },
    },
    {
      name: 'only-ingress-knows-services',
      comment: 'To masters and agents, the scheduler of apps and jobs is an ordinary framework.',
      severity: 'error',
      from: { path: '^src/daemon/', pathNot: '^src/daemon/ingress/' },
      to: { path: '^src/services/' },
    },
    {
      name: 'compose-does-no-io',
      comment: 'The converter reads files through the UserFiles of its caller.',
      severity: 'error',
      from: { path: '^src/compose/' },
      to: { path: '^(src/(base/system/|runtime/(?!provision/reference))|(node:)?(fs|os)\\b)' },
    },
    {
      name: 'api-loads-compat-lazily',
      severity: 'error',
      from: { path: '^src/services/api/' },
      to: { path: '^src/services/compat/', dynamic: false },
    },
    {
      name: 'web-knows-no-terminal',
      severity: 'error',
      from: { path: '^src/(daemon/|views/(web-backend|web)/)' },
      to: { path: '^src/views/(tui|plain)/' },
    },
    {
      name: 'control-knows-no-terminal',
      comment: 'All views share src/views/control, so its clock, clients and files must be injected.',
      severity: 'error',
      from: { path: '^src/views/control/' },
      to: { path: '^(src/(views/tui|base/system)/|(node:)?(fs|process|timers)\\b)' },
    },
    {
      name: 'only-net-opens-sockets',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/net/' },
      to: { path: '^(node:)?(net|tls|https?|http2|dgram)$', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'only-process-spawns',
      comment: 'Only src/runtime/process and the launcher may spawn processes.',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/runtime/(process|launcher|supervisor/build)' },
      to: { path: '^(node:)?child_process$' },
    },
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: {
      extensions: ['.ts', '.tsx', '.js'],
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'default'],
    },
  },
};
