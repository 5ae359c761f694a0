import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import test from 'node:test'
import {
  describeThisProcess,
  findOwnerProcess,
  judgeOwner,
  type Owner,
  type OwnerState,
  type ProcessStatus,
  parseOwner,
} from './lock-owner.ts'

/** An owner on the same machine and a local disk that renews its lock file. */
const owner: Owner = {
  pid: 7,
  processStart: '100',
  bootId: 'boot 1',
  released: false,
  host: 'a',
  since: '2026-01-01T00:00:00Z',
  processTable: 'table 1',
  uptimeSeconds: 500,
  kernelLock: '42',
  renewals: 1e9,
}
const me: Owner = { ...owner, pid: 8, uptimeSeconds: 900 }
const { pid, processStart, bootId, released } = owner
const ownerOfOldBuild: Owner = { pid, processStart, bootId, released }

const otherContainer = { processTable: 'table 2' }
const otherBoot = { bootId: 'boot 2' }
/** There is no kernel lock, or it does not exclude everyone who can write to the directory. */
const shared = { kernelLock: '' }

const cases: [story: string, owner: Owner, me: Owner, found: ProcessStatus, state: OwnerState][] = [
  ['it released the directory', { ...owner, released: true }, me, 'owner', 'gone'],
  ['it lost its kernel lock but is alive', owner, me, 'owner', 'running'],
  ['it was killed', owner, me, 'none', 'gone'],
  ['it was killed, and its process id was reused', owner, me, 'other', 'gone'],
  ['it was killed in another container', { ...owner, ...otherContainer }, me, 'none', 'gone'],
  ['the power was cut', { ...owner, ...otherBoot }, me, 'none', 'gone'],
  ['the directory is a copy of one that is in use', { ...owner, kernelLock: '43' }, me, 'owner', 'gone'],
  [
    'it runs in another container on a shared volume',
    { ...owner, ...otherContainer, ...shared },
    { ...me, ...shared },
    'none',
    'unknown',
  ],
  [
    'it runs on another machine',
    { ...owner, ...otherBoot, ...shared },
    { ...me, ...shared },
    'none',
    'unknown',
  ],
  [
    'it runs in a virtual machine, and this process on the host',
    { ...owner, ...otherBoot, ...shared },
    me,
    'none',
    'unknown',
  ],
  [
    'it runs on the host, and this process in a virtual machine',
    { ...owner, ...otherBoot },
    { ...me, ...shared },
    'none',
    'unknown',
  ],
  [
    'it was killed on this machine, on a shared volume',
    { ...owner, ...shared },
    { ...me, ...shared },
    'none',
    'gone',
  ],
  ['macOS: the process id is in use', { ...owner, ...shared }, { ...me, ...shared }, 'unknown', 'unknown'],
  [
    'macOS: the process id is in use, but the machine was restarted',
    { ...owner, ...shared },
    { ...me, ...shared, uptimeSeconds: 60 },
    'unknown',
    'gone',
  ],
  ['an older build runs', ownerOfOldBuild, me, 'owner', 'running'],
  ['an older build was killed', ownerOfOldBuild, me, 'none', 'gone'],
  ['an older build, and the power was cut', { ...ownerOfOldBuild, ...otherBoot }, me, 'owner', 'gone'],
  ['an older build on macOS whose process id is in use', ownerOfOldBuild, me, 'unknown', 'running'],
]
for (const [story, whose, by, found, state] of cases) {
  test(`an owner is judged ${state}: ${story}`, () => {
    assert.equal(judgeOwner(whose, by, found), state)
  })
}

test('an incomplete lock file has no owner', () => {
  assert.deepEqual(parseOwner(JSON.stringify(owner)), owner)
  assert.deepEqual(parseOwner(JSON.stringify(ownerOfOldBuild)), ownerOfOldBuild)
  for (const text of ['', '{', 'null', '7', '{"pid":0}', '{"pid":"7"}'])
    assert.equal(parseOwner(text), undefined)
})

test('a process is identified by its id and its start', { skip: process.platform !== 'linux' }, async (t) => {
  const self = describeThisProcess('')
  assert.equal(findOwnerProcess(self), 'owner')
  assert.equal(findOwnerProcess({ ...self, processStart: '1' }), 'other')
  const child = spawn(process.execPath, ['-e', 'process.stdin.resume()'], {
    stdio: ['pipe', 'ignore', 'inherit'],
  })
  t.after(() => child.kill('SIGKILL'))
  await once(child, 'spawn')
  const other = { ...self, pid: child.pid ?? 0 }
  assert.equal(findOwnerProcess(other), 'other')
  child.kill('SIGKILL')
  await once(child, 'exit')
  assert.equal(findOwnerProcess(other), 'none')
})
