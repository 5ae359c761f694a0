import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { createRepository, git, headOf } from '../../../test/support/repository.ts'
import { readBuild } from './read-build.ts'

const version = '1.2.3'
const manifest = JSON.stringify({ version })

function createCheckout(t: TestContext): string {
  return createRepository(t, {
    'package.json': manifest,
    '.gitattributes': readFileSync('.gitattributes', 'utf8'),
    'tools/commit.txt': '$Format:%H$\n',
  })
}

function setVariables(t: TestContext, variables: NodeJS.ProcessEnv): void {
  const { env } = process
  process.env = { ...env, ...variables }
  t.after(() => {
    process.env = env
  })
}

test('a checkout has its commit, which is dirty after a change of a tracked file', (t) => {
  const root = createCheckout(t)
  writeFileSync(join(root, 'notes.txt'), 'not tracked')
  assert.deepEqual(readBuild(root), { version, commit: headOf(root) })
  writeFileSync(join(root, 'package.json'), `${manifest}\n`)
  assert.deepEqual(readBuild(root), { version, commit: `${headOf(root)}-dirty` })
})

test("an archive has its own commit, also inside a user's repository", (t) => {
  const root = createCheckout(t)
  const unpacked = join(createRepository(t, { 'app.js': '' }), 'quorate')
  mkdirSync(unpacked)
  git(root, 'archive', '--output=quorate.tar', 'HEAD')
  execFileSync('tar', ['-x', '-f', join(root, 'quorate.tar'), '-C', unpacked])
  assert.deepEqual(readBuild(unpacked), { version, commit: headOf(root) })
})

test("a copy of the sources does not take the commit of a user's repository around it", (t) => {
  const project = createRepository(t, { 'vendor/quorate/package.json': manifest })
  assert.deepEqual(readBuild(join(project, 'vendor/quorate')), { version })
})

test("a build in a hook of a user's repository ignores that repository", (t) => {
  const root = createCheckout(t)
  const project = createRepository(t, { 'app.js': '' })
  setVariables(t, { GIT_DIR: join(project, '.git'), GIT_INDEX_FILE: join(project, '.git/index') })
  assert.deepEqual(readBuild(root), { version, commit: headOf(root) })
})

test('without git, a checkout has only a version', (t) => {
  const root = createCheckout(t)
  setVariables(t, { PATH: root })
  assert.deepEqual(readBuild(root), { version })
})
