// Makes dist/: the executable in one file, its commands for topics in a second one, all that other programs import in a third one,
// its declarations, and the page for browsers. `--executable [PATH]`: only the first two and the page. Plain JavaScript, because any
// Node may be the one that installs.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

process.chdir(fileURLToPath(new URL('..', import.meta.url)))
const oldestNode = JSON.parse(readFileSync('package.json', 'utf8')).engines.node.replace('>=', '')
const [part, executable = 'dist/quorate.cjs'] = process.argv.slice(2)

/** Few nodes use these packages. Each is a file of its own, which is loaded when one of its exports is first used. */
const lazyPackages = ['aws-jwt-verify', 'croner', 're2js']
/** Likewise, each with the packages that it needs. */
const schemaLanguages = ['avro', 'protobuf', 'json-schema']

/** The same for modules of src/sdk, with the functions that others import. */
const lazyModules = { messaging: ['openMessaging', 'remoteRoute'], channels: ['openChannel'] }

/** A plain object, whose functions tests can replace, and which is also the default export. */
const plainExports = 'module.exports = { ...module.exports }'

const { build, transform } = await import('esbuild').catch(endWithoutTools)
const ownBuild = await readOwnBuild()
const common = {
  bundle: true,
  // Only a server with a configuration file loads it.
  external: ['yaml'],
  // From there, bcryptjs is found by the first password that needs it.
  define: { 'import.meta.filename': '__filename' },
  inject: ['tools/node-20/inject.mjs'],
  platform: 'node',
  target: `node${oldestNode}`,
  plugins: [
    { name: 'version and commit as constants', setup: replaceOwnBuild },
    { name: 'modules of Node without require', setup: replaceNodeModules },
    { name: 'lmdb when it is needed', setup: replaceLmdb },
    { name: 'packages when they are needed', setup: replaceLazyPackages },
    { name: 'schema languages when they are needed', setup: replaceSchemaLanguages },
    { name: 'the schema registry when it is needed', setup: replaceSchemaRegistry },
    { name: 'the client for S3 when it is needed', setup: replaceS3Client },
  ],
  logLevel: 'warning',
}
await buildExecutable()
await buildLmdb()
await buildLazyPackages()
const schemaPackages = await buildSchemaLanguages()
await buildSchemaRegistry()
const s3Packages = await buildS3Client()
await buildBackupWorker()
await buildPage()
await buildPatterns()
if (part !== '--executable') {
  await buildEntries()
  declareTypes()
}

/** Node 20 cannot import TypeScript, so esbuild removes the types first. */
async function readOwnBuild() {
  const { code } = await transform(readFileSync('src/server/main/read-build.ts', 'utf8'), { loader: 'ts' })
  const { readBuild } = await import(`data:text/javascript,${encodeURIComponent(code)}`)
  return readBuild(process.cwd())
}

function replaceOwnBuild({ onLoad }) {
  onLoad({ filter: /main[\\/]own-build\.ts$/ }, () => ({
    contents: `export const ownBuild = () => (${JSON.stringify(ownBuild)})`,
  }))
}

/** The commands for topics are no part of a node, which would only start more slowly with them. */
async function buildExecutable() {
  const commands = executable.replace(/(\.cjs)?$/, '-client.cjs')
  const inOwnFile = ({ onResolve }) =>
    onResolve({ filter: /\/client-commands\.ts$/ }, ({ kind }) =>
      kind === 'dynamic-import' ? { path: `./${basename(commands)}`, external: true } : undefined,
    )
  const plugins = [...common.plugins, { name: 'client commands in their own file', setup: inOwnFile }]
  await build({ ...common, plugins, entryPoints: ['src/cli/main.ts'], outfile: executable })
  await build({ ...common, entryPoints: ['src/cli/client-commands.ts'], outfile: commands })
}

/**
 * The JavaScript of lmdb, in a folder like an installed package: there lmdb finds its binary for this machine, which npm installs as
 * a package of its own. So nobody needs the package `lmdb`, whose install script makes npm warn.
 */
async function buildLmdb() {
  const { metafile } = await build({
    stdin: { contents: "exports.open = require('lmdb').open", resolveDir: '.' },
    bundle: true,
    platform: 'node',
    target: common.target,
    // Only makes an encoding faster that Quorate does not use.
    external: ['msgpackr-extract'],
    outfile: join(dirname(executable), 'lmdb/index.cjs'),
    metafile: true,
    logLevel: 'warning',
  })
  const licences = packagesOf(metafile).map(licenceOf).join('\n')
  writeFileSync(join(dirname(executable), 'lmdb/LICENSE'), licences)
  const { name, version, license, repository } = readPackage('lmdb')
  const about = { name, version, license, repository }
  writeFileSync(join(dirname(executable), 'lmdb/package.json'), `${JSON.stringify(about, null, 2)}\n`)
}

async function buildLazyPackages() {
  const entryPoints = lazyPackages.map((name) => ({ in: name, out: name }))
  await build({
    ...common,
    plugins: [],
    entryPoints,
    outdir: dirname(executable),
    outExtension: { '.js': '.cjs' },
  })
}

/** Returns the packages in them. */
async function buildSchemaLanguages() {
  const { metafile } = await build({
    ...common,
    plugins: [...common.plugins, { name: 'only what is used', setup: dropUnused }],
    entryPoints: schemaLanguages.map((name) => ({ in: `src/schemas/${name}/index.ts`, out: name })),
    outdir: dirname(executable),
    outExtension: { '.js': '.cjs' },
    metafile: true,
  })
  return packagesOf(metafile)
}

function replaceSchemaLanguages({ onResolve, onLoad }) {
  const files = schemaLanguages.map((name) => `'${name}': () => require('./${name}.cjs')`)
  onLoad({ filter: /formats[\\/]languages\.ts$/ }, () => ({
    contents: `export const loadLanguage = (name) => ({ ${files} })[name]()`,
  }))
  const filter = new RegExp(`^\\./(${schemaLanguages.join('|')})\\.cjs$`)
  onResolve({ filter }, ({ path }) => ({ path, external: true }))
}

async function buildSchemaRegistry() {
  const folder = 'src/server/schema-registry'
  await build({
    ...common,
    plugins: [...common.plugins, { name: 'only what is used', setup: dropUnused }],
    entryPoints: { 'schema-registry': `${folder}/index.ts`, 'schema-worker': `${folder}/worker.ts` },
    outdir: dirname(executable),
    outExtension: { '.js': '.cjs' },
  })
}

/** With `require`, because Jest has no `import()`. */
function replaceSchemaRegistry({ onResolve, onLoad }) {
  onLoad({ filter: /main[\\/]load-registry\.ts$/ }, () => ({
    contents: "export const loadRegistry = async () => require('./schema-registry.cjs')",
  }))
  onResolve({ filter: /^\.\/schema-registry\.cjs$/ }, ({ path }) => ({ path, external: true }))
}

/** Returns the packages in it. Their ES modules let esbuild drop the unused commands. */
async function buildS3Client() {
  const { metafile } = await build({
    ...common,
    plugins: [],
    mainFields: ['module', 'main'],
    entryPoints: ['src/base/s3/sdk.ts'],
    outfile: join(dirname(executable), 's3.cjs'),
    metafile: true,
  })
  return packagesOf(metafile)
}

async function buildBackupWorker() {
  await build({
    ...common,
    plugins: [...common.plugins, { name: 'only what is used', setup: dropUnused }],
    entryPoints: ['src/cli/backup/backup-worker.ts'],
    outfile: join(dirname(executable), 'backup-worker.cjs'),
  })
}

function replaceS3Client({ onResolve, onLoad }) {
  onLoad({ filter: /s3[\\/]load-sdk\.ts$/ }, () => ({
    contents: "export const loadSdk = async () => require('./s3.cjs')",
  }))
  onResolve({ filter: /^\.\/s3\.cjs$/ }, ({ path }) => ({ path, external: true }))
}

function packagesOf(metafile) {
  const inputs = Object.keys(metafile.inputs).join('\n')
  return [...new Set(inputs.match(/(?<=^node_modules\/)(@[^/]+\/)?[^/]+/gm))].sort()
}

/** The stand-in has a getter for each export of the package. */
function replaceLazyPackages({ onResolve, onLoad }) {
  const namespace = 'lazy-package'
  onResolve({ filter: new RegExp(`^(${lazyPackages.join('|')})$`) }, ({ path }) => ({
    path,
    namespace,
    sideEffects: false,
  }))
  onResolve({ filter: /\.cjs$/, namespace }, ({ path }) => ({ path, external: true }))
  onLoad({ filter: /./, namespace }, async ({ path }) => ({
    contents: `let loaded
for (const name of ${JSON.stringify(Object.keys(await import(path)))})
  Object.defineProperty(exports, name, { enumerable: true, get: () => (loaded ??= require('./${path}.cjs'))[name] })`,
  }))
}

function readPackage(name) {
  return JSON.parse(readFileSync(`node_modules/${name}/package.json`, 'utf8'))
}

function licenceOf(name) {
  const { version, license, author } = readPackage(name)
  const path = `node_modules/${name}/LICENSE`
  const text = existsSync(path)
    ? readFileSync(path, 'utf8')
    : `Licence: ${license}. Author: ${author?.name ?? author}\n`
  return `--- ${name} ${version} ---\n\n${text}`
}

/** The server reads these files when somebody opens the page. */
async function buildPage() {
  const names = ['main.ts', 'main.css', 'index.html', 'icon.svg']
  await build({
    entryPoints: names.map((name) => `src/server/console/page/${name}`),
    outdir: join(dirname(executable), 'page'),
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2023',
    external: ['/page/*'],
    loader: { '.html': 'copy', '.svg': 'copy' },
    logLevel: 'warning',
  })
}

/**
 * The page that runs a cluster in the browser. A browser that opens it as a file loads no modules, so it is a plain script. The
 * simulator exports far more than it needs.
 */
async function buildPatterns() {
  const folder = 'src/testing/playground/page'
  await build({
    entryPoints: [
      { in: `${folder}/main.ts`, out: 'patterns' },
      { in: `${folder}/main.css`, out: 'patterns' },
      { in: `${folder}/patterns.html`, out: 'patterns' },
    ],
    outdir: join(dirname(executable), 'page'),
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2023',
    inject: [`${folder}/node-parts.ts`],
    plugins: [{ name: 'only what is used', setup: dropUnused }],
    external: ['/page/*'],
    loader: { '.html': 'copy' },
    logLevel: 'warning',
  })
}

/** An install for production has no tools, and needs none where somebody has built before. */
function endWithoutTools() {
  if (existsSync('dist/library.cjs')) process.exit(0)
  console.error(
    `quorate: not built yet, and the tools for it are missing: run "npm install --include=dev" in ${process.cwd()}`,
  )
  process.exit(1)
}

/** A program that is bundled as an ES module has no `require`. */
function replaceNodeModules({ onResolve, onLoad, initialOptions }) {
  const namespace = 'node-module'
  // The parts of the library are linked as ES modules, which needs their imports.
  if (initialOptions.splitting) return
  onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace, sideEffects: false }))
  onLoad({ filter: /./, namespace }, ({ path }) => ({
    contents: `module.exports = process.getBuiltinModule('${path}')`,
  }))
}

function replaceLmdb({ onResolve }) {
  const standIn = fileURLToPath(new URL('lmdb.cjs', import.meta.url))
  onResolve({ filter: /^lmdb$/ }, ({ importer }) =>
    importer === standIn ? { path: './lmdb/index.cjs', external: true } : { path: standIn },
  )
}

/**
 * What `quorate` exports is one file: the client, which is a tenth of the library, and the class of all errors. The library takes
 * that class from there, and is loaded when a node is opened; others with the first topic or channel. CommonJS, because it
 * loads faster, every test runner takes it, and a file can look at its Node before it asks for anything.
 */
async function buildEntries() {
  const lazyNode = { name: 'the node when one is opened', setup: replaceNode }
  const lazyMessaging = { name: 'topics and channels when they are used', setup: replaceLazyModules }
  const sharedErrors = { name: 'errors of the entry', setup: shareErrors }
  const onlyWhatIsUsed = { name: 'only what is used', setup: dropUnused }
  await build({
    ...common,
    plugins: [...common.plugins, lazyNode, lazyMessaging, onlyWhatIsUsed],
    banner: { js: versionCheck() },
    footer: { js: plainExports },
    entryPoints: ['src/index.ts'],
    outfile: 'dist/index.cjs',
  })
  await buildLibrary([...common.plugins, sharedErrors, lazyMessaging, onlyWhatIsUsed])
  await build({
    ...common,
    plugins: [...common.plugins, sharedErrors, onlyWhatIsUsed],
    entryPoints: Object.keys(lazyModules).map((name) => ({ in: `src/sdk/${name}/index.ts`, out: name })),
    ...{ outdir: 'dist', outExtension: { '.js': '.cjs' } },
  })
  await build({
    ...common,
    plugins: [...common.plugins, sharedErrors, onlyWhatIsUsed],
    banner: { js: `'use strict'; require('./index.cjs');` },
    footer: { js: plainExports },
    entryPoints: ['src/streams.ts'],
    outfile: 'dist/streams.cjs',
  })
  const licences = ['preact', 'zstddec', ...lazyPackages, ...schemaPackages, ...s3Packages].map(licenceOf)
  const wellKnownTypes = `--- google/protobuf ---\n\n${readFileSync('node_modules/protobufjs/google/LICENSE', 'utf8')}`
  writeFileSync('dist/LICENSES', [...licences, wellKnownTypes].join('\n'))
  writeFileSync('dist/package.json', '{ "type": "commonjs" }\n')
}

/**
 * Parsing takes most of the time to load, so the simulator is no part of what `openQuorate` loads. Both share one copy of the node.
 * esbuild splits only ES modules, so each part is converted afterwards.
 */
async function buildLibrary(plugins) {
  const { outputFiles } = await build({
    ...{ ...common, plugins, format: 'esm', splitting: true, write: false },
    entryPoints: { embedded: 'src/sdk/embedded/index.ts', testing: 'src/testing.ts' },
    ...{ outdir: 'dist', chunkNames: 'library', outExtension: { '.js': '.cjs' } },
  })
  for (const { path, text } of outputFiles) {
    const { code } = await transform(text, {
      ...{ format: 'cjs', platform: 'node', target: common.target, footer: plainExports },
      // That file checks the version of Node.
      banner: `'use strict'; require('./index.cjs');`,
    })
    writeFileSync(path, code)
  }
}

function versionCheck() {
  const [major, minor] = oldestNode.split('.')
  return `{
  const [major, minor] = process.versions.node.split('.').map(Number)
  if (major < ${major} || (major === ${major} && minor < ${minor})) {
    throw new Error('quorate needs Node ${oldestNode} or newer, this is ' + process.versions.node)
  }
}`
}

function replaceNode({ onResolve, onLoad }) {
  onResolve({ filter: /^\.\/sdk\/embedded\/index\.ts$/ }, () => ({ path: 'node', namespace: 'lazy' }))
  onResolve({ filter: /^\.\/embedded\.cjs$/ }, ({ path }) => ({ path, external: true }))
  const contents =
    "export const openQuorate = async (options) => require('./embedded.cjs').openQuorate(options)"
  onLoad({ filter: /^node$/, namespace: 'lazy' }, () => ({ contents }))
}

function replaceLazyModules({ onResolve, onLoad }) {
  for (const [path, names] of Object.entries(lazyModules)) {
    onResolve({ filter: new RegExp(`^\\.\\./${path}/index\\.ts$`) }, () => ({ path, namespace: 'lazy' }))
    onResolve({ filter: new RegExp(`^\\./${path}\\.cjs$`) }, (found) => ({
      path: found.path,
      external: true,
    }))
    const contents = names
      .map((name) => `export const ${name} = (...given) => require('./${path}.cjs').${name}(...given)`)
      .join('\n')
    onLoad({ filter: new RegExp(`^${path}$`), namespace: 'lazy' }, () => ({ contents }))
  }
}

function shareErrors({ onResolve }) {
  const shared = resolve('src/base/util/errors.ts')
  onResolve({ filter: /\/errors\.ts$/ }, ({ path, resolveDir }) =>
    resolve(resolveDir, path) === shared ? { path: './index.cjs', external: true } : undefined,
  )
}

/** No module of src/ does anything when it is loaded, so one without a used export can be left out. */
function dropUnused({ onResolve }) {
  onResolve({ filter: /^\.{1,2}\/.*\.ts$/ }, ({ path, resolveDir }) => ({
    path: resolve(resolveDir, path),
    sideEffects: false,
  }))
}

function declareTypes() {
  rmSync('dist/types', { recursive: true, force: true })
  const compile = ['node_modules/typescript/bin/tsc', '-p', 'tsconfig.build.json']
  const { status } = spawnSync(process.execPath, compile, { stdio: 'inherit' })
  process.exitCode = status ?? 1
}
