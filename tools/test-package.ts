// Packs dist/ as it is, installs the tarball into a new project, and runs the tests of the public API against it. Of the slow
// tests, those in `test` run, which have the examples. Arguments are parts of paths: all tests of these files run.
import { type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, relative, resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { build, type Plugin } from 'esbuild'
import { entries, isPackageTest } from './tests/package-tests.ts'

const timeoutMs = 900_000

const { name, version } = JSON.parse(readFileSync('package.json', 'utf8'))
const parts = process.argv.slice(2)
const paths = globSync('{src,test}/**/*.test.ts')
  .filter((path) => parts.length === 0 || parts.some((part) => path.includes(part)))
  .filter((path) => isPackageTest(path, readFileSync(path, 'utf8')))
  .sort()
if (paths.length === 0) throw new Error(`no test of the package matches: ${parts.join(' ')}`)

// It is outside the clone, so the package finds only the dependencies that it declares.
const project = mkdtempSync(join(tmpdir(), 'quorate-installed-'))
process.on('exit', () => rmSync(project, { recursive: true, force: true }))
const installed = join(project, 'node_modules', name)

const [bundles] = await Promise.all([
  bundleTests(),
  npm(['pack', '--ignore-scripts', '--pack-destination', project]),
])
writeFileSync(join(project, 'package.json'), '{ "private": true }')
await npm(['install', '--engine-strict', '--ignore-scripts', `./${name}-${version}.tgz`], {
  cwd: project,
})
const passed = await Promise.all(bundles.map(passes))
process.exitCode = passed.includes(false) ? 1 : 0

/**
 * Returns one program for the tests in `src` and one for those in `test`. Their helpers come from the sources, and the entries
 * from the installed package.
 */
async function bundleTests(): Promise<string[]> {
  const outdir = join(project, 'tests')
  mkdirSync(outdir)
  symlinkSync(resolve('node_modules'), join(outdir, 'node_modules'))
  const programs = [...Map.groupBy(paths, (path) => path.split('/')[0])].map(([folder, files]) => {
    const program = join(outdir, `${folder}.mjs`)
    writeFileSync(program, files.map((file) => `import ${JSON.stringify(resolve(file))}\n`).join(''))
    return program
  })
  const installedEntries: Plugin = {
    name: 'the installed package',
    setup: ({ onResolve }) =>
      onResolve({ filter: /(\.|src)\/(index|streams|testing)\.ts$/ }, ({ path, resolveDir }) => {
        const entry = entries.get(relative('.', join(resolveDir, path)))
        return entry === undefined ? undefined : { path: entry, external: true }
      }),
  }
  await build({
    entryPoints: programs,
    outdir,
    outExtension: { '.js': '.mjs' },
    allowOverwrite: true,
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    target: `node${process.versions.node}`,
    // A test file exports nothing, so `sideEffects` of package.json would let esbuild leave it out.
    ignoreAnnotations: true,
    plugins: [installedEntries],
    sourcemap: true,
    logLevel: 'warning',
  })
  return programs
}

/** Prints the report when it is complete, so that those of the runs do not mix. */
async function passes(bundle: string): Promise<boolean> {
  const folder = basename(bundle, '.mjs')
  const env = {
    ...((parts.length > 0 || folder === 'test') && { TEST_SLOW: '1' }),
    ...process.env,
    TEST_PACKAGE: installed,
    TEST_PROGRAM: join(installed, 'dist/quorate.cjs'),
  }
  const options = ['--enable-source-maps', '--test', '--test-reporter=spec', `--test-timeout=${timeoutMs}`]
  const { code, output } = await run(process.execPath, [...options, bundle], { env })
  console.log(`${output}${code === 0 ? 'ℹ passed' : '✖ failed'}: the tests in ${folder}`)
  return code === 0
}

async function npm(args: readonly string[], options: SpawnOptions = {}): Promise<void> {
  const { code, output } = await run('npm', [...args, '--no-audit', '--no-fund'], options)
  if (code !== 0) throw new Error(`npm ${args.join(' ')} has failed:\n${output}`)
}

async function run(
  command: string,
  args: readonly string[],
  options: SpawnOptions,
): Promise<{ code: number | null; output: string }> {
  const child = spawn(command, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] })
  const [out, errors, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ])
  return { code, output: out + errors }
}
