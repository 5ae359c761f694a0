import assert from 'node:assert/strict'
import test from 'node:test'
import { type CaseHandler, runTestdata } from '../../../../test/support/testdata.ts'
import { type NodeId, SeededRandom } from '../../../base/util/index.ts'
import { placeLeaders as spreadLeaders } from '../../../cluster/planner/index.ts'
import { type PlacedGroup, placePartitions } from './placement.ts'

runTestdata('src/kafka/broker/placement/testdata', createHandler)

function placeLeaders(
  groups: readonly PlacedGroup[],
  voters: readonly NodeId[],
): ReadonlyMap<number, NodeId> {
  return spreadLeaders(
    groups.map((group) => ({ ...group, units: group.partitions })),
    voters,
  )
}

/** Members are letters. The output has the groups that each member leads, and with "*" those that it has just taken over. */
function createHandler(): CaseHandler {
  const topics = new Map<string, number[]>()
  let voters: NodeId[] = []
  let groups: PlacedGroup[] = []
  const recount = (): void => {
    const used = [...topics.values()].flat()
    groups = groups.map((group) => ({
      ...group,
      partitions: used.filter((number) => number === group.number).length,
    }))
  }
  return ({ name, args }) => {
    switch (name) {
      case 'groups':
        for (let number = 1; number <= Number(args[0]); number++) {
          if (groups.every((group) => group.number !== number))
            groups.push({ number, leader: undefined, partitions: 0 })
        }
        return ''
      // A new topic, or more partitions for one.
      case 'topic': {
        const [topic = '', count] = args
        const present = topics.get(topic) ?? []
        const added = placePartitions(groups, present, Number(count))
        topics.set(topic, [...present, ...added])
        recount()
        const leaders = added.map((number) => leaderOf(groups, number))
        return `groups ${added.join(' ')}, leaders ${leaders.join(' ')}`
      }
      case 'voters': {
        voters = args.map((letter) => BigInt(letter.charCodeAt(0)))
        const moved = placeLeaders(groups, voters)
        groups = groups.map((group) => ({ ...group, leader: moved.get(group.number) ?? group.leader }))
        assert.equal(placeLeaders(groups, voters).size, 0, 'after that, no leader changes')
        return voters.map((id) => describe(id, groups, moved)).join('\n')
      }
      default:
        throw new Error(`unknown command ${name}`)
    }
  }
}

function letterOf(id: NodeId | undefined): string {
  return id === undefined ? '-' : String.fromCharCode(Number(id))
}

function leaderOf(groups: readonly PlacedGroup[], number: number): string {
  return letterOf(groups.find((group) => group.number === number)?.leader)
}

function describe(id: NodeId, groups: readonly PlacedGroup[], moved: ReadonlyMap<number, NodeId>): string {
  const led = groups.filter(({ leader }) => leader === id)
  const partitions = led.reduce((sum, group) => sum + group.partitions, 0)
  const numbers = led.map(({ number }) => `${number}${moved.has(number) ? '*' : ''}`)
  return `${letterOf(id)}: groups ${numbers.join(' ')}; ${partitions} partitions`
}

test('whatever members come and go, the leaders are spread evenly with the fewest moves', () => {
  for (let seed = 0; seed < 100; seed++) {
    const random = new SeededRandom(seed)
    let groups = Array.from(
      { length: random.between(1, 33) },
      (_, i): PlacedGroup => ({ number: i + 1, leader: undefined, partitions: random.between(0, 5) }),
    )
    for (let step = 0; step < 8; step++) {
      const voters = Array.from({ length: 7 }, (_, i) => BigInt(i + 1)).filter(() => random.chance(0.6))
      if (voters.length === 0) continue
      const moved = placeLeaders(groups, voters)
      const text = `seed ${seed}, step ${step}`
      assert.equal(moved.size, fewestMoves(groups, voters), text)
      groups = groups.map((group) => ({ ...group, leader: moved.get(group.number) ?? group.leader }))
      const counts = voters.map((id) => groups.filter(({ leader }) => leader === id).length)
      assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, text)
      assert.equal(
        counts.reduce((sum, count) => sum + count, 0),
        groups.length,
        text,
      )
      assert.equal(placeLeaders(groups, voters).size, 0, text)
    }
  }
})

/** Each voter keeps what it leads up to its share. The members that lead the most have the larger shares. */
function fewestMoves(groups: readonly PlacedGroup[], voters: readonly NodeId[]): number {
  const counts = voters.map((id) => groups.filter(({ leader }) => leader === id).length)
  counts.sort((left, right) => right - left)
  const share = Math.floor(groups.length / voters.length)
  const larger = groups.length % voters.length
  const kept = counts.map((count, i) => Math.min(count, i < larger ? share + 1 : share))
  return groups.length - kept.reduce((sum, count) => sum + count, 0)
}
