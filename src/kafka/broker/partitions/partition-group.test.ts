import assert from 'node:assert/strict'
import test from 'node:test'
import { LoneNode } from '../../../../test/support/lone-node.ts'
import { EventLog, type EventResult, type FileChanges } from '../../state/index.ts'

test('the files of a new group learn that they must be empty before they can get some from another member', async () => {
  const lone = await LoneNode.open(1)
  const commits: FileChanges[] = []
  const starting = lone.node.startGroup<EventResult, FileChanges>({
    group: 1,
    voters: [lone.node.group.nodeId],
    createMachine: () => new EventLog({ recentBytesMax: 0, appended: () => undefined }),
    files: {
      commit: async (changes) => void commits.push(changes),
      complete: () => assert.fail('there is no other member'),
      close: async () => undefined,
    },
    failed: (error) => assert.fail(String(error)),
  })
  await lone.scheduler.complete(starting)
  assert.deepEqual(commits, [{ restored: new Map(), removed: [], appends: [] }])
  await lone.scheduler.complete(lone.node.stop())
})
