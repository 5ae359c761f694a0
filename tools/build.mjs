// Makes dist/: the executable, the entries of the package with their declarations, the lazy modules of both, and the pages
// for browsers. `--executable [PATH]` leaves out the entries. Plain JavaScript, so that an older Node can say what is needed.
//
// The bundles contain the sources as they are. A lazy module is a name in `imports` of package.json, which a `lazy.cjs` requires
// on first use. In the sources Node resolves that name, and in a bundle it leads to the file of the same name.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const sources = {
  executable: 'src/cli/main.ts',
  workers: {
    'backup-worker': 'src/server/backup/worker/backup-worker.ts',
    'schema-worker': 'src/server/schema-registry/worker.ts',
  },
  entries: { index: 'src/index.ts', streams: 'src/streams.ts' },
  testing: 'src/testing.ts',
  console: 'src/server/console/page',
  playground: 'src/testing/playground/page',
}

process.chdir(fileURLToPath(new URL('..', import.meta.url)))
const { engines, imports } = JSON.parse(readFileSync('package.json', 'utf8'))
const oldestNode = engines.node.replace('>=', '')
if (process.versions.node.localeCompare(oldestNode, 'en', { numeric: true }) < 0) {
  console.error(
    `quorate: Node ${oldestNode} or newer is needed, this is ${process.versions.node}: install a newer Node`,
  )
  process.exit(1)
}
const [option, executable = 'dist/quorate.cjs'] = process.argv.slice(2)
const isWhole = option !== '--executable'
const outdir = dirname(executable)

const { resolve } = createRequire(import.meta.url)
const { build, transform } = await import('esbuild').catch(endWithoutTools)
const { readBuild } = await import('../src/server/main/read-build.ts')

const lazyModules = Object.fromEntries(Object.keys(imports).map((name) => [name.slice(1), resolve(name)]))
const { embedded, lmdb, s3, croner, re2js, ...ownModules } = lazyModules
const lazyFiles = {
  ...Object.fromEntries(Object.keys(lazyModules).map((name) => [`#${name}`, `./${name}.cjs`])),
  '#lmdb': './lmdb/index.cjs',
}

/** The sources are ES modules, which are strict. */
const prologue = `'use strict';\n${versionCheck()}`
/** A plain object, whose functions tests can replace, and which is also the default export. */
const plainExports = 'module.exports = { ...module.exports }'

/** CommonJS loads faster, every test runner takes it, and a file can look at its Node before it asks for anything. */
const forNode = {
  bundle: true,
  platform: 'node',
  target: `node${oldestNode}`,
  outdir,
  outExtension: { '.js': '.cjs' },
  metafile: true,
  logLevel: 'warning',
}
const forSources = {
  ...forNode,
  alias: lazyFiles,
  // Only a server with a configuration file loads yaml. The API of OpenTelemetry is the program's own.
  external: ['yaml', '@opentelemetry/api', ...Object.values(lazyFiles)],
  define: {
    'import.meta.filename': '__filename',
    QUORATE_BUILD: JSON.stringify(JSON.stringify(readBuild(process.cwd()))),
  },
}
const forBrowsers = {
  bundle: true,
  minify: true,
  target: 'es2023',
  outdir: join(outdir, 'page'),
  external: ['/page/*'],
  loader: { '.html': 'copy', '.svg': 'copy' },
  metafile: true,
  logLevel: 'warning',
}

const [bundles] = await Promise.all([
  Promise.all([buildPrograms(), buildPackages(), buildS3Client(), buildConsole()]),
  buildLmdb(),
  buildPlayground(),
  ...(isWhole ? [buildLibrary(), declareTypes()] : []),
])
if (isWhole) {
  const wellKnownTypes = `--- google/protobuf ---\n\n${readFileSync('node_modules/protobufjs/google/LICENSE', 'utf8')}`
  writeFileSync('dist/LICENSES', `${licencesOf(bundles)}\n${wellKnownTypes}`)
  writeFileSync('dist/package.json', '{ "type": "commonjs" }\n')
}

/** One call for all, because esbuild then parses each source once. */
function buildPrograms() {
  return build({
    ...forSources,
    entryPoints: {
      [basename(executable, '.cjs')]: sources.executable,
      ...sources.workers,
      ...ownModules,
      ...(isWhole && sources.entries),
    },
    plugins: [{ name: 'modules of Node without require', setup: linkNodeModules }],
    banner: { js: prologue },
    footer: { js: plainExports },
  })
}

/** Gives an import the same module of Node in another way, because a program that is bundled as an ES module has no `require`. */
function linkNodeModules({ onResolve, onLoad }) {
  const namespace = 'node-module'
  onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace, sideEffects: false }))
  onLoad({ filter: /^node:/, namespace }, ({ path }) => ({
    contents: `module.exports = process.getBuiltinModule('${path}')`,
  }))
}

/**
 * Parsing takes most of the time to load, so the simulator is no part of what `openQuorate` loads. Both share one copy of the
 * node. esbuild splits only ES modules, so each file is converted afterwards.
 */
async function buildLibrary() {
  const { outputFiles } = await build({
    ...forSources,
    entryPoints: { embedded, testing: sources.testing },
    format: 'esm',
    splitting: true,
    chunkNames: 'library',
    write: false,
  })
  const { platform, target } = forNode
  for (const { path, text } of outputFiles) {
    const { code } = await transform(text, {
      format: 'cjs',
      platform,
      target,
      banner: prologue,
      footer: plainExports,
    })
    writeFileSync(path, code)
  }
}

function buildPackages() {
  return build({ ...forSources, entryPoints: { croner, re2js } })
}

/** The ES modules of the client let esbuild drop the unused commands. */
function buildS3Client() {
  return build({ ...forSources, entryPoints: { s3 }, mainFields: ['module', 'main'] })
}

/**
 * The JavaScript of lmdb, in a folder like an installed package: there lmdb finds its binary for this machine, which npm
 * installs as a package of its own. So nobody needs the package `lmdb`, whose install script makes npm warn.
 */
async function buildLmdb() {
  const bundle = await build({
    ...forNode,
    entryPoints: { 'lmdb/index': lmdb },
    // Its edition for CommonJS, because the other one looks for the binary by `import.meta.url`.
    alias: { lmdb: resolve('lmdb') },
    // Only makes an encoding faster that Quorate does not use.
    external: ['msgpackr-extract'],
  })
  writeFileSync(join(outdir, 'lmdb/LICENSE'), licencesOf([bundle]))
  const { name, version, license, repository } = readPackage('lmdb')
  const about = { name, version, license, repository }
  writeFileSync(join(outdir, 'lmdb/package.json'), `${JSON.stringify(about, null, 2)}\n`)
}

/** The server reads these files when somebody opens the page. */
function buildConsole() {
  const names = ['main.ts', 'main.css', 'index.html', 'icon.svg']
  return build({
    ...forBrowsers,
    entryPoints: names.map((name) => `${sources.console}/${name}`),
    format: 'esm',
  })
}

/** The page that runs a cluster in the browser. A browser that opens it as a file loads no modules, so it is a plain script. */
function buildPlayground() {
  const names = ['main.ts', 'main.css', 'patterns.html']
  return build({
    ...forBrowsers,
    entryPoints: names.map((name) => ({ in: `${sources.playground}/${name}`, out: 'patterns' })),
    format: 'iife',
    inject: [`${sources.playground}/node-parts.ts`],
  })
}

async function declareTypes() {
  rmSync('dist/types', { recursive: true, force: true })
  const compile = ['node_modules/typescript/bin/tsc', '-p', 'tsconfig.build.json']
  const [status] = await once(spawn(process.execPath, compile, { stdio: 'inherit' }), 'exit')
  process.exitCode = status ?? 1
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

/** Of all packages that esbuild has read for these bundles. */
function licencesOf(bundles) {
  const inputs = bundles.flatMap(({ metafile }) => Object.keys(metafile.inputs)).join('\n')
  const names = new Set(inputs.match(/(?<=^node_modules\/)(@[^/]+\/)?[^/]+/gm))
  return [...names].sort().map(licenceOf).join('\n')
}

function licenceOf(name) {
  const { version, license, author } = readPackage(name)
  const path = `node_modules/${name}/LICENSE`
  const text = existsSync(path)
    ? readFileSync(path, 'utf8')
    : `Licence: ${license}. Author: ${author?.name ?? author}\n`
  return `--- ${name} ${version} ---\n\n${text}`
}

function readPackage(name) {
  return JSON.parse(readFileSync(`node_modules/${name}/package.json`, 'utf8'))
}

/** An install for production has no tools, and needs none where somebody has built before. */
function endWithoutTools() {
  if (existsSync('dist/library.cjs')) process.exit(0)
  console.error(
    `quorate: not built yet, and the tools for it are missing: run "npm install --include=dev" in ${process.cwd()}`,
  )
  process.exit(1)
}
