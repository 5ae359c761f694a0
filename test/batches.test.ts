// The runner's choice of files and processes. A file that it loses would pass unnoticed.
import assert from 'node:assert/strict'
import test from 'node:test'
import { batchesOf, filesOf, quickCpuMsMax, type TestFile } from '../tools/tests/batches.ts'

const folders = [
  'src/kafka/state',
  'src/server/wiring',
  'src/base/platform',
  'test/processes',
  'test/released',
]
const files: TestFile[] = folders.flatMap((folder) =>
  Array.from({ length: 60 }, (_, i) => ({
    path: `${folder}/${i}.test.ts`,
    source: '',
    cpuMs: (i % 4) * quickCpuMsMax,
  })),
)
const pathsOf = (some: readonly TestFile[]): string[] => some.map(({ path }) => path).sort()

test('each file is either in npm test or in the rest, by its CPU time', () => {
  const [quick, rest] = [filesOf('quick', files), filesOf('rest', files)]
  assert.deepEqual(pathsOf([...quick, ...rest]), pathsOf(files))
  assert.deepEqual(new Set(quick.map(({ cpuMs }) => cpuMs)), new Set([0, quickCpuMsMax]))
})

test('each file is in one batch, and only those in virtual time share a virtual one', () => {
  for (const isThorough of [false, true]) {
    const batches = batchesOf(files, isThorough, 2)
    assert.deepEqual(batches.flatMap(({ paths }) => paths).sort(), pathsOf(files))
    const virtual = batches.filter(({ isVirtual }) => isVirtual)
    assert.equal(virtual.length, isThorough ? 3 : 2)
    assert.ok(virtual.every(({ paths }) => paths.every((path) => path.startsWith('src/kafka/state/'))))
  }
})

test('a file that imports an entry of the package has real clocks, in any folder', () => {
  const isVirtual = (source: string): boolean | undefined =>
    batchesOf([{ path: 'src/streams/start/batch.test.ts', source, cpuMs: 0 }], true, 2)[0]?.isVirtual
  assert.equal(isVirtual("import { openQuorate } from '../../index.ts'"), false)
  assert.equal(isVirtual("import { planOf } from '../index.ts'"), true)
})
