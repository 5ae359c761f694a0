import assert from 'node:assert/strict'
import { test } from 'node:test'
import { unlimitedBudget } from '../../base/io/index.ts'
import { finish } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { Request } from '../../redis/server/index.ts'
import { Replica } from './replica.ts'

test('a command that needs too much memory gives up, unless it has begun to write', () => {
  let isTooLarge = false
  const nothing = (): void => undefined
  const replica = new Replica({
    random: () => 0.5,
    changed: nothing,
    usedAsFollower: nothing,
    server: { tracking: { changed: nothing }, state: { firstConsistent: 0 } },
    budget: { ...unlimitedBudget, watchWork: () => ({ isTooLarge: () => isTooLarge, end: nothing }) },
  })
  replica.begin(1_000, true)
  const database = replica.databases()(0)
  const reply = (line: string): Reply => finish(database.start(new Request(line.split(' '))))
  reply(`RPUSH list ${Array.from({ length: 200 }, (_, at) => `${at}`.padStart(200, '0')).join(' ')}`)
  reply('SET target kept')
  isTooLarge = true
  for (const line of ['SORT list', 'SORT list STORE target', 'LRANGE list 0 -1'])
    assert.match((reply(line) as { error: string }).error, /^OOM .* Nothing was changed/, line)
  assert.deepEqual(['GET target', 'COPY list copy', 'LLEN copy'].map(reply), ['kept', 1, 200])
})
