// The released commits, extracted from the repository's history. The present build must open the data of each of them. It must
// work with the nodes and programs of the previous release.
import { execFileSync } from 'node:child_process'
import { hash, randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { type BuildOptions, build, type Plugin } from 'esbuild'
import { present } from '../../src/base/util/index.ts'
import { freePorts, freeStep } from '../support/ports.ts'
import { type ProcessNode, temporaryDirectory } from './harness.ts'

export type Feature =
  | 'users'
  | 'backups'
  | 'topics'
  | 'redis'
  | 'whole backups'
  | 'data nodes'
  | 'consistent redis'
  | 'sharded redis'
  | 'schemas'
  | 'jobs'
  | 'streams'
  | 'job ids'
  | 'redis rules'
  | 'role processes'
  | 'continuous backup'
  | 'deadlines'
  | 'job results'

export interface Release {
  readonly commit: string
  readonly version: string
  /** What it has besides keys and leases. */
  readonly features: readonly Feature[]
}

const featuresOfA06c8b13: readonly Feature[] = ['users', 'backups', 'topics', 'redis']
const featuresOf8022855a: readonly Feature[] = [
  ...featuresOfA06c8b13,
  ...(['whole backups', 'data nodes', 'consistent redis', 'sharded redis'] as const),
  ...(['schemas', 'jobs', 'streams'] as const),
]
const featuresOf245cfcbf: readonly Feature[] = [
  ...featuresOf8022855a,
  ...(['job ids', 'redis rules', 'role processes', 'continuous backup'] as const),
]
const featuresOf73d4656c: readonly Feature[] = [
  ...featuresOf245cfcbf,
  ...(['deadlines', 'job results'] as const),
]

/** Oldest first. A new release needs a row here, and a sample in test/released for each new kind of data. */
export const releases: readonly [Release, ...Release[]] = [
  { commit: 'f2847b4', version: '0.1.0', features: [] },
  { commit: 'a06c8b13', version: '0.1.0', features: featuresOfA06c8b13 },
  { commit: '8022855a', version: '0.1.0', features: featuresOf8022855a },
  { commit: 'cbf059ea', version: '0.2.0', features: featuresOf8022855a },
  { commit: '245cfcbf', version: '0.2.0', features: featuresOf245cfcbf },
  { commit: '73d4656c', version: '0.3.0', features: featuresOf73d4656c },
  { commit: 'f10b5b0a', version: '0.3.0', features: featuresOf73d4656c },
]

/** Programs that follow its manual keep working, apart from test/released/deliberate-changes.ts. */
export const previousRelease: Release = present(releases.at(-1), 'there is a release')

/** Whether its nodes may run beside those of the present build. A cluster of another release must stop for an upgrade. */
export function canRollFrom({ version }: Release): boolean {
  return version === previousRelease.version
}

const choices: Partial<Record<string, Release[]>> = {
  newest: releases.slice(-1),
  older: releases.slice(0, -1),
}

/** The merge gate has no time for every release. It sets TEST_RELEASES=newest, and `qualify` TEST_RELEASES=older. */
export const chosenReleases: readonly Release[] = choices[process.env.TEST_RELEASES ?? ''] ?? releases

export const presentTree: string = join(import.meta.dirname, '../..')

/** Some modules find their neighbours by path, such as workers. In a bundle they must still find the sources. */
const sourcePaths: Plugin = {
  name: 'each module knows the path of its source',
  setup: ({ onLoad }) =>
    onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replaceAll('import.meta.filename', JSON.stringify(path)),
      loader: 'ts',
    })),
}

const bundling: BuildOptions = {
  bundle: true,
  platform: 'node',
  format: 'esm',
  packages: 'external',
  plugins: [sourcePaths],
  // A `lazy.cjs` requires packages, and an ES module has no `require` of its own.
  banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url)" },
}

/** Returns a directory with the files of the release, which the test may change. It is removed after the test. */
export function releasedTree(t: Pick<TestContext, 'after'>, release: Release): string {
  const tree = temporaryDirectory(t)
  extract(release, tree)
  return tree
}

function extract({ commit }: Release, tree: string): void {
  const archive = join(tree, 'release.tar')
  try {
    execFileSync('git', ['archive', '--output', archive, commit, '--', ':!bench', ':!*.png'], {
      cwd: presentTree,
      stdio: 'pipe',
    })
  } catch (cause) {
    throw new Error(`commit ${commit} is missing; run git fetch --unshallow`, { cause })
  }
  execFileSync('tar', ['-x', '-f', archive, '-C', tree])
  rmSync(archive)
  symlinkSync(join(presentTree, 'node_modules'), join(tree, 'node_modules'))
  dropZstdLibrary(tree)
}

/** Releases import a library that is not installed here. They call it only on a Node without zstd. */
function dropZstdLibrary(tree: string): void {
  const path = join(tree, 'src/server/main/record-zstd.ts')
  if (!existsSync(path)) return
  writeFileSync(path, readFileSync(path, 'utf8').replace("import { ZSTDDecoder } from 'zstddec'\n", ''))
}

/** Returns the path of the release's executable. It is one file, which starts several times faster than the sources. */
export async function releasedBuild(release: Release): Promise<string> {
  const cli = join(await cachedTree(release), 'src/cli')
  return await cached(join(cli, 'main.mjs'), (outfile) =>
    build({ ...bundling, entryPoints: [join(cli, 'main.ts')], outfile }),
  )
}

/** The same for the present sources, so that a comparison of speed is fair. */
export async function bundledSources(): Promise<string> {
  const outfile = join(presentTree, '.cache/present/main.mjs')
  await build({ ...bundling, entryPoints: [join(presentTree, 'src/cli/main.ts')], outfile })
  return outfile
}

/** Returns the path of the release's library in one file. */
export async function releasedBundle(release: Release): Promise<string> {
  const tree = await cachedTree(release)
  return await cached(join(tree, 'library.mjs'), (outfile) => bundleLibrary(tree, outfile))
}

/** Returns the path of a module of the release in one file, with all that it imports. `path` is from the root of its tree. */
export async function releasedModule(release: Release, path: string): Promise<string> {
  const source = join(await cachedTree(release), path)
  return await cached(source.replace(/\.ts$/, '.mjs'), (outfile) =>
    build({ ...bundling, entryPoints: [source], outfile }),
  )
}

/** All tests share this tree. It keeps its path, so Node compiles its bundles once. */
function cachedTree(release: Release): Promise<string> {
  // This file decides how a release is built, and a bundle contains the paths of its sources.
  const recipe = hash('sha1', presentTree + readFileSync(import.meta.filename, 'utf8')).slice(0, 8)
  return cached(join(presentTree, '.cache/releases', `${release.commit}-${recipe}`), (tree) => {
    mkdirSync(tree, { recursive: true })
    extract(release, tree)
  })
}

/** Makes the file or directory unless it exists. Other processes may do so at the same time, and see only complete ones. */
async function cached(path: string, make: (draft: string) => unknown): Promise<string> {
  if (existsSync(path)) return path
  const draft = `${path}.${randomUUID()}`
  try {
    await make(draft)
    renameSync(draft, path)
  } catch (error) {
    rmSync(draft, { recursive: true, force: true })
    if (!existsSync(path)) throw error
  }
  return path
}

/** Writes one module with the exports of `quorate` and `quorate/streams`, and with `startTestCluster`. */
export async function bundleLibrary(tree: string, outfile: string): Promise<void> {
  const contents = [
    "export * from './src/index.ts'",
    "export * from './src/streams.ts'",
    "export { startTestCluster } from './src/testing.ts'",
  ].join('\n')
  await build({ ...bundling, stdin: { contents, resolveDir: tree }, outfile })
}

/** Where a node serves the protocols besides etcd's. */
export interface OtherPorts {
  readonly host: string
  readonly kafkaPort: number
  /** Host and port for Kafka clients. */
  readonly broker: string
  readonly redisPort: number
  /** For clients of Redis Cluster. 0: the node has no such port. */
  readonly shardPort: number
}

/** Gives a node free ports for Kafka and Redis clients. They are variables, because the oldest release refuses these flags. */
export async function serveAllProtocols(
  node: ProcessNode,
  host = '127.0.0.1',
  hasShards = false,
): Promise<OtherPorts> {
  const [kafkaPort = 0, redisPort = 0, shardPort = 0] = await freePorts(hasShards ? 3 : 2)
  const broker = `${host}:${kafkaPort}`
  node.environment = {
    QUORATE_LISTEN_KAFKA_URLS: `kafka://${broker}`,
    QUORATE_LISTEN_REDIS_URLS: `redis://${host}:${redisPort}`,
    ...(hasShards && { QUORATE_LISTEN_REDIS_CLUSTER_URLS: `redis://${host}:${shardPort}` }),
  }
  return { host, kafkaPort, broker, redisPort, shardPort }
}

/** Lets a node that serves all protocols start with a process for Kafka and one for Redis. */
export async function useRoleProcesses(
  node: ProcessNode,
  { kafkaPort, shardPort }: OtherPorts,
): Promise<void> {
  const step = await freeStep([node.peerPort, kafkaPort, shardPort], 2)
  node.environment = {
    ...node.environment,
    QUORATE_PROCESSES: 'kafka=1,redis=1',
    QUORATE_PROCESS_PORT_STEP: `${step}`,
  }
}
