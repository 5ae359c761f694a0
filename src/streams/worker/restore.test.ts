// When a worker may continue from a store in its state directory.
import assert from 'node:assert/strict'
import test from 'node:test'
import type { StreamHost } from '../../../test/support/kafka/stream-programs.ts'
import { counting, Story } from '../../../test/support/kafka/stream-story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { utf8Encode } from '../../base/util/index.ts'
import { configureTopic } from '../../kafka/client/index.ts'
import { memoryStorage, type StateStore, Stores } from '../state/index.ts'

const changelog = 'count.counts.changelog'
const row = { key: utf8Encode('rdeleted'), value: utf8Encode('0\t1\t0') }

/** Changes the store of the counts in the directory of a worker that has stopped. */
async function alterStore(
  s: Story,
  { directory }: StreamHost,
  alter: (store: StateStore) => void,
): Promise<void> {
  const [topic] = await s.admin((client) => client.topics([changelog]))
  const stores = new Stores(memoryStorage(directory), s.user.link.time)
  alter(await s.do(stores.open(`${changelog}-0`, topic?.id ?? '')))
  await s.do(stores.close())
}

test('a store is not continued if its changelog keeps tombstones for less than its age', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await s.publish('a')
  const first = await s.runOnce()
  // As if a later commit had deleted the row, and compaction had removed the tombstone.
  await alterStore(s, first, (store) => store.apply([row], store.offset))
  await s.admin((client) => configureTopic(client, changelog, new Map([['delete.retention.ms', '5000']])))
  await s.publish('a')
  await s.runOnce()
  await s.cluster.pass(5_000)
  const returned = s.start(counting(), {}, first)
  await s.catchUp(returned)
  assert.equal(await s.do(returned.worker?.get('counts', 'deleted', 7_000) ?? assert.fail()), undefined)
})

test('a worker stops if its changelog ends before the offset of its store', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await s.publish('a')
  const first = await s.runOnce()
  // As if the partition had lost its last records to an unclean election.
  await alterStore(s, first, (store) => store.apply([], store.offset + 1_000))
  await s.publish('a')
  // The first worker notices it at its commit, and the second while it restores.
  for (let i = 0; i < 2; i++)
    await s.fails(s.start(counting(), {}, first), 'data-damaged', /count.counts.changelog has lost records/)
})
