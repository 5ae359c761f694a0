import assert from 'node:assert/strict'
import test from 'node:test'
import { readAclFile } from './acl-file.ts'

test('each line becomes a request that replaces its user, in which +@all has all commands', () => {
  const lines = [
    '# team',
    '',
    'user default on nopass sanitize-payload ~* &* alldbs +@all',
    ' USER\tann  >"a (~b allcommands)',
  ]
  assert.deepEqual(readAclFile(lines), [
    {
      line: 3,
      name: 'default',
      isOpen: true,
      args: 'default reset on nopass sanitize-payload ~* &* alldbs +@fast +@slow'.split(' '),
    },
    { line: 4, name: 'ann', isOpen: false, args: 'ann reset >"a (~b +@fast +@slow)'.split(' ') },
  ])
})

test('rules for commands that only Redis has are accepted', () => {
  assert.ok(
    Array.isArray(readAclFile(['user ann +@json -cluster|reset +ft.search -hotkeys|start -acl|save'])),
  )
})

test('a file is refused with the line and the reason', () => {
  const cases: [line: string, reason: RegExp][] = [
    ['requirepass secret', /^line 2: A line begins with 'user' and a name$/],
    ['user ann off', /^line 2: Line 1 has the same user/],
    ['user root on', /^line 2: The user 'root'/],
    ['user bob +sync', /^line 2: .*'\+sync': Only the role root/],
    ['user bob >a <b', /^line 2: .*does not exist/],
    [`user bob${' (+get)'.repeat(32)}`, /^line 2: .*at most 32 selectors/],
  ]
  for (const [line, reason] of cases) {
    const read = readAclFile(['user ann on', line])
    assert.match('error' in read ? read.error : 'accepted', reason)
  }
})
