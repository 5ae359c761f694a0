import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { makeScratchDirectory } from './scratch-directory.ts'

test('a new scratch directory removes those of killed processes, and no others', (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'quorate-scratch-'))
  t.after(() => rmSync(parent, { recursive: true }))
  mkdirSync(join(parent, 'job-foreign'))
  const inUse = makeScratchDirectory(parent, 'job-')
  const program = `import { makeScratchDirectory } from '${import.meta.resolve('./scratch-directory.ts')}'
    makeScratchDirectory(process.argv[1], 'job-')
    process.kill(process.pid, 'SIGKILL')`
  spawnSync(process.execPath, ['--input-type=module', '--eval', program, parent])
  assert.equal(readdirSync(parent).length, 3)

  makeScratchDirectory(parent, 'job-').remove()
  assert.ok(existsSync(inUse.path))
  inUse.remove()
  assert.deepEqual(readdirSync(parent), ['job-foreign'])
})
