import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { type Assignment, assignors, type Subscriber } from './epoch-assignor.ts'
import type { TopicTable } from './epoch-contract.ts'
import { noPartitions, without } from './partition-sets.ts'

const topics: TopicTable = new Map(
  [5, 1, 8, 3].map((partitionCount, i) => [`t${i}`, { id: String(i).padStart(32, '0'), partitionCount }]),
)

test('every partition that someone wants has one owner, who wants it', () => {
  const random = new SeededRandom(1)
  for (let round = 0; round < 300; round++) {
    let members: Subscriber[] = []
    for (let change = 0; change < 6; change++) {
      members = members.filter(() => random.chance(0.8))
      const names = [...topics.keys(), 'missing'].filter(() => random.chance(0.6))
      members.push({ id: `m${round}-${change}`, instanceId: undefined, topics: names, target: noPartitions })
      for (const [name, assign] of assignors) {
        const assignment = assign(members, topics)
        const all = [...assignment.values()].flatMap((partitions) => [...partitions])
        assert.equal(new Set(all).size, all.length, `${name}: one owner`)
        const wanted = [...topics].filter(([topic]) =>
          members.some((member) => member.topics.includes(topic)),
        )
        assert.equal(
          all.length,
          wanted.reduce((sum, [, { partitionCount }]) => sum + partitionCount, 0),
        )
        for (const member of members) {
          const ids = new Set(member.topics.map((topic) => topics.get(topic)?.id))
          for (const partition of assignment.get(member.id) ?? []) assert.ok(ids.has(partition.slice(0, 32)))
        }
        if (name === 'uniform') {
          members = members.map((member) => ({
            ...member,
            target: assignment.get(member.id) ?? noPartitions,
          }))
        }
      }
    }
  }
})

test('the uniform assignor moves only what has to move', () => {
  const assign = assignors.get('uniform')
  assert.ok(assign)
  const random = new SeededRandom(2)
  let members: Subscriber[] = []
  for (let round = 0; round < 200; round++) {
    const before = new Map(members.map((member) => [member.id, member]))
    const isJoining = members.length < 2 || random.chance(0.5)
    if (isJoining)
      members.push({
        id: `m${round}`,
        instanceId: undefined,
        topics: [...topics.keys()],
        target: noPartitions,
      })
    else members.splice(random.between(0, members.length), 1)
    const assignment: Assignment = assign(members, topics)
    const sizes = [...assignment.values()].map(({ size }) => size)
    assert.ok(Math.max(...sizes) - Math.min(...sizes) <= 1, `balanced: ${sizes}`)
    let moved = 0
    members = members.map((member) => {
      const target = assignment.get(member.id) ?? noPartitions
      if (before.has(member.id)) moved += without(member.target, target).size
      return { ...member, target }
    })
    // Members that stay lose only what a new one gets.
    const gained = isJoining ? (members.at(-1)?.target.size ?? 0) : 0
    if (before.size > 0) assert.equal(moved, gained)
  }
})
