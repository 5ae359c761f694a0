// The directory of a data member as 0.3.0 left it. test/processes/upgrade-data-members has the real release.
import assert from 'node:assert/strict'
import test from 'node:test'
import { DataMemberStory } from '../../../test/support/data-member-story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { silentLogger } from '../../base/io/index.ts'
import { SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { type CatalogChange, type CatalogEntry, objectOf } from '../../cluster/catalog/index.ts'
import { CatalogCopy, membersEntryName } from '../../cluster/feed/index.ts'
import { catalogOf } from '../../etcd/server/index.ts'
import { createSimulatedDisk } from '../../testing/simulator/index.ts'
import { moveMemberEntries } from './member-entries.ts'

const timeoutMs = 5_000

/** Returns a cluster with access control, in which nothing runs, and whose data member has only the entries of 0.3.0. */
async function beforeUpgrade(): Promise<DataMemberStory> {
  const story = await DataMemberStory.begin()
  await story.run(story.member, 'SET kept yes')
  await story.enableAccessControl()
  const { catalog, node, core, platform } = story.wired(story.member)
  const { appliedTerm: term, appliedIndex: index } = story.wired(story.node(0)).core
  const members = utf8Encode(
    JSON.stringify({ term, index, ...objectOf(catalog.get(membersEntryName)?.value) }),
  )
  const changes = catalog
    .entries('')
    .filter(({ name }) => /^(access|core-members|data-members|redis|user\/|role\/)/.test(name))
    .map(({ name, value }) => ({ name, value: name === membersEntryName ? members : value, expected: 0 }))
  await story.scheduler.complete(catalogOf(node.group, core, platform.time).commit(changes, { timeoutMs }))
  story.crash(story.node(0))
  await story.scheduler.complete(platform.disk.remove('/data/member-catalog-copy'))
  await story.scheduler.complete(platform.disk.syncDirectory('/data'))
  story.crash(story.member)
  return story
}

function assertMigrated(story: DataMemberStory, claim?: string): void {
  const { access, cluster, core } = story.wired(story.member)
  const names = cluster.nodes.all().map(({ name }) => name)
  assert.deepEqual(
    [access.control.isEnabled, access.control.userNames(), names, core.catalog.entries('')],
    [true, ['root'], ['n1', 'm1'], []],
    claim,
  )
}

test('a data member of 0.3.0 starts alone with its users, and gets the whole catalog when a voter returns', async () => {
  const story = await beforeUpgrade()
  await story.restart(story.member)
  assertMigrated(story)
  assert.match(JSON.stringify(await story.run(story.member, 'GET kept')), /NOAUTH/)
  await story.startAll()
  await story.addUser('ann')
  const [, kept] = await story.run(story.member, 'AUTH root root', 'GET kept')
  assert.equal(kept, 'yes')
  const [own, wanted] = [story.member, story.node(0)].map((node) =>
    story
      .wired(node)
      .catalog.entries('')
      .filter(({ name }) => name !== membersEntryName)
      .map(({ name, version }) => `${name} ${version}`),
  )
  assert.deepEqual(own, wanted)
  assert.deepEqual(story.wired(story.member).access.control.userNames(), ['ann', 'root'])
})

test('a power cut at any disk operation of that start loses no entry', async (t) => {
  if (isLeftOut(t)) return
  const story = await beforeUpgrade()
  const { member } = story
  const { disk } = member.machine
  const before = disk.copy()
  for (let operation = 1, isComplete = false; !isComplete; operation++) {
    disk.restore(before)
    member.store = {}
    disk.haltAt(disk.operationCount + operation)
    isComplete =
      (await story.scheduler.complete(Promise.race([story.start(member), disk.halted]))) !== 'halted'
    await story.restart(member)
    assertMigrated(story, `operation ${operation}`)
    story.crash(member)
  }
})

/** A copy on a disk, beside a stub of the private catalog. */
async function openDirectory() {
  const disk = createSimulatedDisk({ random: new SeededRandom(1) })
  await disk.makeDirectory('/data')
  const entries = new Map<string, CatalogEntry>()
  /** Stores users as 0.3.0 does. Without an index, it has not finished. */
  const storeOld = (index: number | undefined, ...users: readonly string[]): void => {
    const set = (name: string, value: object) =>
      entries.set(name, { name, version: 1, value: utf8Encode(JSON.stringify(value)) })
    entries.clear()
    for (const user of users) set(`user/${user}`, {})
    if (index !== undefined) set(membersEntryName, { term: 2, index })
  }
  /** Resolves with the users that the node then has. */
  const start = async ({
    isCurrent = true,
    commitsMax = Number.POSITIVE_INFINITY,
  } = {}): Promise<string[]> => {
    const logger = silentLogger
    const copy = await CatalogCopy.open({
      disk: disk.mount(),
      logger,
      dataDirectory: '/data',
      hasRoles: false,
    })
    let commitCount = 0
    const old = {
      get: (name: string) => entries.get(name),
      entries: () => [...entries.values()],
      async commit(changes: readonly CatalogChange[]): Promise<number> {
        if (++commitCount > commitsMax) throw new Error('killed')
        for (const { name } of changes) entries.delete(name)
        return commitCount
      },
    }
    await moveMemberEntries({ old, isCurrent, copy, logger })
    return copy.entries('user/').map(({ name }) => name.slice('user/'.length))
  }
  return { disk, entries, storeOld, start }
}

test('after a rollback, the entries of 0.3.0 replace the copy only if they are complete and newer', async () => {
  const { entries, storeOld, start } = await openDirectory()
  for (const [index, user, wanted] of [
    [10, 'ann', 'ann'],
    [20, 'bob', 'bob'],
    [15, 'eve', 'bob'],
    [undefined, 'eve', 'bob'],
  ] as const) {
    storeOld(index, user)
    assert.deepEqual([await start(), entries.size], [[wanted], 0], `${index}`)
  }
})

test('the old entries are used but kept while the disk is full, or their log is not applied', async () => {
  const { disk, entries, storeOld, start } = await openDirectory()
  storeOld(10, 'ann')
  disk.setFaults({ bytesMax: disk.usedBytes })
  assert.deepEqual([await start(), entries.size], [['ann'], 2])
  disk.clearFaults()
  assert.deepEqual([await start({ isCurrent: false }), entries.size], [['ann'], 2])
  assert.deepEqual([await start(), entries.size], [['ann'], 0])
})

test('an interrupted deletion leaves nothing that 0.3.0 would take for a complete copy', async () => {
  const { entries, storeOld, start } = await openDirectory()
  storeOld(10, ...Array.from({ length: 1_500 }, (_, i) => `u${i}`))
  await assert.rejects(start({ commitsMax: 1 }), /killed/)
  assert.deepEqual([entries.size, entries.has(membersEntryName)], [501, false])
  assert.deepEqual([(await start()).length, entries.size], [1_500, 0])
})
