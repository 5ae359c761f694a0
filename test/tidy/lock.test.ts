// npm adds to a lock only what its machine needs. Everybody else's install would then complete it, differently each.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'

interface LockedPackage {
  readonly resolved?: string
  readonly integrity?: string
  readonly engines?: { readonly node?: string }
  readonly dependencies?: Readonly<Record<string, string>>
  readonly devDependencies?: Readonly<Record<string, string>>
  readonly optionalDependencies?: Readonly<Record<string, string>>
}

const read = (path: string): unknown => JSON.parse(readFileSync(path, 'utf8'))
const { packages } = read('package-lock.json') as { packages: Readonly<Record<string, LockedPackage>> }
const { '': root = {}, ...installed } = packages

test('the lock has what package.json asks for', () => {
  const asked = read('package.json') as LockedPackage
  assert.deepEqual(root.dependencies, asked.dependencies)
  assert.deepEqual(root.devDependencies, asked.devDependencies)
  assert.deepEqual(root.optionalDependencies, asked.optionalDependencies)
})

test('users install the binaries that belong to the JavaScript of lmdb in the build', () => {
  assert.deepEqual(root.optionalDependencies, installed['node_modules/lmdb']?.optionalDependencies)
})

test('the lock has the packages of every platform, with their sums and without addresses', () => {
  assert.ok(Object.keys(installed).length > 50)
  for (const [path, { resolved, integrity, dependencies, optionalDependencies }] of Object.entries(
    installed,
  )) {
    assert.equal(resolved, undefined, path)
    assert.match(integrity ?? '', /^sha512-/, path)
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
      assert.ok(isLocked(name, path), `${path} needs ${name}`)
    }
  }
})

test('no package in the lock warns on a supported Node', () => {
  const [oldestMajor = 0, oldestMinor = 0] = lowestOf(root.engines?.node ?? '')
  assert.ok(oldestMajor > 0)
  for (const [path, { engines: { node = '*' } = {} }] of Object.entries(installed)) {
    if (node === '*') continue
    const [major = Infinity, minor = 0] = lowestOf(node)
    assert.ok(major < oldestMajor || (major === oldestMajor && minor <= oldestMinor), `${path} needs ${node}`)
  }
})

/** The parts of the version from which a range accepts all later ones. */
function lowestOf(range: string): number[] {
  return />= ?(\d+(?:\.\d+)*)[.*x]*$/.exec(range)?.[1]?.split('.').map(Number) ?? []
}

/** Looks where Node does: beside the package's own, then in each folder above. */
function isLocked(name: string, from: string): boolean {
  for (let path = from; ; path = path.slice(0, Math.max(0, path.lastIndexOf('/node_modules/')))) {
    if (`${path === '' ? '' : `${path}/`}node_modules/${name}` in packages) return true
    if (path === '') return false
  }
}
