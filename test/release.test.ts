// Runs tools/release.ts in small repositories.
import assert from 'node:assert/strict'
import { type SpawnSyncReturns, spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import test, { type TestContext } from 'node:test'
import { createRepository, git, gitEnvironment } from './support/repository.ts'

const notes = '### Upgrade\n\nAs usual.\n\n### What cannot be undone\n\nNothing.\n\n### New\n\n- A flag.\n'
const changelog = `# Changelog\n\n## Unreleased\n\n${notes}\n## 0.9.0 (2026-01-02)\n\n${notes}`

test('a release is one commit that sets the version and dates the changelog', (t) => {
  const root = createProject(t, changelog)
  const { status, stdout, stderr } = release(root, '0.10.0')
  assert.equal(status, 0, stderr)
  assert.match(stdout, /git tag --annotate v0\.10\.0/)
  const read = (path: string): string => readFileSync(join(root, path), 'utf8')
  for (const [path, text] of Object.entries(manifestsOf('0.10.0'))) assert.equal(read(path), text)
  const [heading] =
    /0\.10\.0 \(\d{4}-\d\d-\d\d\)/.exec(read('CHANGELOG.md')) ?? assert.fail('no dated section')
  assert.equal(read('CHANGELOG.md'), changelog.replace('Unreleased', heading))
  assert.equal(git(root, 'log', '--format=%s'), 'release: 0.10.0\nfirst')
  assert.equal(git(root, 'status', '--porcelain'), '')
})

test('a release needs a higher version and a clean checkout', (t) => {
  const root = createProject(t, changelog)
  assertRefused(root, 'v1.0.0', /MAJOR\.MINOR\.PATCH/)
  assertRefused(root, '0.9.0', /must be above 0\.9\.0/)
  writeFileSync(join(root, 'forgotten.ts'), '')
  assertRefused(root, '1.0.0', /commit or remove your changes/)
})

test('a release needs its own notes on the upgrade and on what cannot be undone', (t) => {
  const without = (text: string): string => createProject(t, changelog.replace(text, ''))
  assertRefused(without(`## Unreleased\n\n${notes}`), '1.0.0', /must be "## Unreleased"/)
  assertRefused(without('### Upgrade\n'), '1.0.0', /must be "### Upgrade"/)
  assertRefused(without('Nothing.'), '1.0.0', /must be "### What cannot be undone", with some text/)
})

test('the lock and the newest release in the changelog have the version of package.json', () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
  const lock = JSON.parse(readFileSync('package-lock.json', 'utf8'))
  const newest = /^## ([\d.]+)/m.exec(readFileSync('CHANGELOG.md', 'utf8'))?.[1]
  assert.deepEqual([lock.version, lock.packages[''].version, newest], [version, version, version])
})

function manifestsOf(version: string): Record<string, string> {
  const packages = { '': { version }, 'node_modules/other': { version: '0.9.0' } }
  return {
    'package.json': `${JSON.stringify({ name: 'quorate', version }, null, 2)}\n`,
    'package-lock.json': `${JSON.stringify({ version, packages }, null, 2)}\n`,
  }
}

function createProject(t: TestContext, changes: string): string {
  return createRepository(t, { ...manifestsOf('0.9.0'), 'CHANGELOG.md': changes })
}

function release(cwd: string, version: string): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, [resolve('tools/release.ts'), version], {
    cwd,
    env: gitEnvironment,
    encoding: 'utf8',
  })
}

function assertRefused(root: string, version: string, reason: RegExp): void {
  const before = git(root, 'rev-parse', 'HEAD')
  const { status, stderr } = release(root, version)
  assert.match(stderr, reason)
  assert.equal(status, 2)
  assert.equal(git(root, 'diff', before), '')
}
