import assert from 'node:assert/strict'
import test from 'node:test'
import { WorkQueue } from './work-queue.ts'

test('tasks run one after the other, also after an error, and work that is too much is refused', async () => {
  const line = new WorkQueue(10, 'full')
  const story: string[] = []
  const task = (name: string) => async (): Promise<void> => {
    story.push(`${name} begins`)
    await Promise.resolve()
    story.push(`${name} ends`)
    if (name === 'a') throw new Error('no')
  }
  const [a, b, c] = [line.run(task('a'), 6), line.run(task('b'), 4), line.run(task('c'))]
  await assert.rejects(c, { code: 'overloaded' })
  await assert.rejects(a, /no/)
  const d = line.run(task('d'), 6)
  await Promise.all([b, d])
  assert.deepEqual(story, ['a begins', 'a ends', 'b begins', 'b ends', 'd begins', 'd ends'])
})
