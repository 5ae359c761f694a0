// The released commits, extracted from the repository's history. Their data, members and programs must work with the present
// build.
import { execFileSync } from 'node:child_process'
import { readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { type BuildOptions, build, type Plugin } from 'esbuild'
import { freePorts } from '../support/ports.ts'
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

export interface Release {
  readonly commit: string
  /** What it has besides keys and leases. */
  readonly features: readonly Feature[]
  /** Its test files that use the public interfaces. They also run its examples and the programs in its manual. */
  readonly tests: readonly string[]
}

/** Oldest first. A new release needs only a row here. */
export const releases: readonly [Release, ...Release[]] = [
  { commit: 'f2847b4', features: [], tests: ['src/index.test.ts', 'test/processes/http.test.ts'] },
  {
    commit: 'a06c8b13',
    features: ['users', 'backups', 'topics', 'redis'],
    tests: [
      'src/embedded/{kafka,leases,node,records,redis,versions,watch}.test.ts',
      'src/client/store.test.ts',
      'src/test-cluster/cluster.test.ts',
      'test/{embedding,examples}.test.ts',
      'test/processes/{command-line,http}.test.ts',
    ],
  },
  {
    commit: '8022855a',
    features: [
      ...(['users', 'backups', 'topics', 'redis', 'whole backups', 'data nodes'] as const),
      ...(['consistent redis', 'sharded redis', 'schemas', 'jobs', 'streams'] as const),
    ],
    tests: [
      'src/sdk/embedded/{kafka,leases,node,records,redis,versions,watch}.test.ts',
      'src/sdk/client/store.test.ts',
      'src/sdk/topics/schemas.test.ts',
      'src/streams/start/{start,batch}.test.ts',
      'src/testing/cluster/{channels,cluster,redis-mode}.test.ts',
      'test/{embedding,examples}.test.ts',
      'test/processes/{command-line,http,topic-commands}.test.ts',
    ],
  },
]

export const presentTree: string = join(import.meta.dirname, '../..')

/** Some modules load their neighbours late, such as the schema languages. In a bundle they must still find the sources. */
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
}

/** Returns a directory with the files of the release, which is removed after the test. */
export function releasedTree(t: Pick<TestContext, 'after'>, { commit }: Release): string {
  const tree = temporaryDirectory(t)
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
  symlinkSync(join(presentTree, 'node_modules'), join(tree, 'node_modules'))
  return tree
}

/** Returns the path of the release's executable. It is one file, which starts several times faster than the sources. */
export async function releasedBuild(t: Pick<TestContext, 'after'>, release: Release): Promise<string> {
  const cli = join(releasedTree(t, release), 'src/cli')
  const outfile = join(cli, 'main.mjs')
  await build({ ...bundling, entryPoints: [join(cli, 'main.ts')], outfile })
  return outfile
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
