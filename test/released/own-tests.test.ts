// Runs the tests that each release had for its public interfaces, with the present package and executable in place of its own.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, globSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import test from 'node:test'
import { pathToFileURL } from 'node:url'
import { bundleLibrary, chosenReleases, presentTree, releasedTree } from '../processes/released.ts'
import { program } from '../support/program.ts'
import { isLeftOut } from '../support/slow.ts'

/** The inner files of a release that define public names. The present package replaces these names there. */
const replacedNames: Readonly<Record<string, string>> = {
  'src/base/errors.ts': 'QuorateError, isQuorateError',
  'src/embedded/node.ts': 'openQuorate',
  'src/client/connect.ts': 'connect',
  'src/test-cluster/cluster.ts': 'startTestCluster',
  'src/base/util/errors.ts': 'QuorateError, isQuorateError',
  'src/sdk/embedded/node.ts': 'openQuorate',
  'src/sdk/client/connect.ts': 'connect',
  'src/testing/cluster/cluster.ts': 'startTestCluster',
}

/** Released tests that are left out, by the beginning of their names. */
const skipped: readonly (readonly [name: string, reason: string])[] = [
  [
    'the examples, an older program and one with',
    'compiles the sources of the release; names.test.ts checks the types',
  ],
  ['every type that an export mentions', 'needs the test above'],
  ['a restored cluster of 3', 'takes long, and makes the same calls as the one for a cluster of 1'],
  [
    'a client that has closed its sending side keeps its watches',
    'a stall drops the writes of such a client, as promised; redis-pipelines.test.ts has it in virtual time',
  ],
]

/** Lines of released tests that demand the refusal of a call which an earlier release accepted. calls.test.ts has these calls. */
const withdrawn: Readonly<Record<string, readonly string[]>> = {
  'src/embedded/node.test.ts': ["['grantLease', 0],", "['revokeLease', 0n],"],
  'test/support/key-store-claims.ts': ["['invalid-argument', () => store.list(at, { limit: -1 })],"],
}

for (const release of chosenReleases) {
  test(`the tests of ${release.commit} pass with the present build`, async (t) => {
    if (isLeftOut(t)) return
    const tree = releasedTree(t, release)
    await usePresentBuild(tree)
    removeWithdrawnLines(tree)
    mendLeaseTest(tree)
    const files = release.tests.flatMap((pattern) => {
      const found = globSync(pattern, { cwd: tree })
      assert.ok(found.length > 0, `the release has no ${pattern}`)
      return found
    })
    // Tests of modules share a process, because loading the sources takes longer than most of them.
    const [inner, outer] = ['src/', 'test/'].map((folder) => files.filter((file) => file.startsWith(folder)))
    const runs = [runTests(tree, ['--test-isolation=none', ...(inner ?? [])]), runTests(tree, outer ?? [])]
    // A failure removes the tree, which the other run may still need.
    await Promise.allSettled(runs)
    t.diagnostic(`${(await Promise.all(runs)).join(' and ')} tests passed`)
  })
}

/** Returns how many have passed. Throws with the report unless all have. */
async function runTests(tree: string, args: readonly string[]): Promise<number> {
  const skips = skipped.map(([name]) => `--test-skip-pattern=^${name}`)
  // Without this variable, the inner runner prints its own report.
  const { NODE_TEST_CONTEXT: _, ...environment } = process.env
  const runner = spawn(
    process.execPath,
    ['--test', '--test-reporter=spec', '--test-timeout=240000', ...skips, ...args],
    {
      cwd: tree,
      env: { ...environment, TEST_PROGRAM: program },
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )
  const [report, [code]] = await Promise.all([text(runner.stdout), once(runner, 'exit')])
  assert.equal(code, 0, report)
  const count = Number(/(?<=^ℹ pass )\d+/m.exec(report))
  assert.ok(count > 0, report)
  return count
}

async function usePresentBuild(tree: string): Promise<void> {
  const outfile = join(tree, 'src/base/present.mjs')
  await bundleLibrary(presentTree, outfile)
  for (const [file, names] of Object.entries(replacedNames)) {
    const path = join(tree, file)
    if (!existsSync(path)) continue
    const old = path.replace(/\.ts$/, '.released.ts')
    renameSync(path, old)
    // A named export hides the one of the same name in `export *`.
    writeFileSync(path, `export * from ${urlOf(old)}\nexport { ${names} } from ${urlOf(outfile)}\n`)
  }
  for (const entry of ['src/index.ts', 'src/streams.ts'])
    writeFileSync(join(tree, entry), `export * from ${urlOf(outfile)}\n`)
  writeFileSync(join(tree, 'src/cli/main.ts'), `import ${urlOf(program)}\n`)
}

function removeWithdrawnLines(tree: string): void {
  for (const [file, lines] of Object.entries(withdrawn)) {
    const path = join(tree, file)
    if (!existsSync(path)) continue
    const kept = readFileSync(path, 'utf8')
      .split('\n')
      .filter((line) => !lines.includes(line.trim()))
    writeFileSync(path, kept.join('\n'))
  }
}

/** One released test names a lease that does not exist whenever the random id of its own is small. */
function mendLeaseTest(tree: string): void {
  for (const file of globSync('src/**/embedded/node.test.ts', { cwd: tree })) {
    const path = join(tree, file)
    writeFileSync(path, readFileSync(path, 'utf8').replace('Number(lease) > 2 ** 53 ? lease : 1', 'lease'))
  }
}

const urlOf = (path: string): string => JSON.stringify(pathToFileURL(path).href)
