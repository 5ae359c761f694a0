import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import type { StateChange, Store } from '../task/index.ts'
import { assignTasks, type Holdings, shareTasks } from './assignment.ts'
import {
  type Checkpoint,
  leadsTo,
  nextOwners,
  readCheckpoint,
  tombstoneMs,
  writeCheckpoint,
} from './checkpoint.ts'
import { Uncommitted } from './uncommitted.ts'

const words = (text = ''): string[] => text.split(' ').filter((word) => word !== '')

/** A worker is "running tasks / stored tasks". */
function assign(stages: readonly string[], ...workers: readonly string[]): string[] {
  const holdings = workers.map((text, i): [string, Holdings] => {
    const [running, stored] = text.split('/')
    return [`w${i}`, { running: words(running), stored: words(stored) }]
  })
  return [...assignTasks(stages.map(words), new Map(holdings)).values()].map((tasks) =>
    tasks.toSorted().join(' '),
  )
}

test('each stage is spread evenly, and so is the total', () => {
  assert.deepEqual(assign(['a0 a1 a2', 'b0 b1 b2'], '', ''), ['a0 a1 b2', 'a2 b0 b1'])
  assert.deepEqual(assign(['a0', 'b0', 'c0'], '', '', '', ''), ['a0', 'b0', 'c0', ''])
})

test('a task stays where it runs, or else goes to where its state is', () => {
  assert.deepEqual(assign(['a0 a1 a2'], 'a1', 'a0 a2'), ['a1', 'a0 a2'])
  assert.deepEqual(assign(['a0 a1 a2 a3'], '/a2 a3', '/a0 a1'), ['a2 a3', 'a0 a1'])
  assert.deepEqual(assign(['a0 a1 a2 a3'], 'a0 a1 a2 a3', '/a0 a1'), ['a2 a3', 'a0 a1'])
})

test('a new worker takes only its share, and a second rebalance moves nothing', () => {
  const stages = ['a', 'b', 'c'].map((stage) => Array.from({ length: 12 }, (_, i) => stage + i).join(' '))
  for (let workers = assign(stages, ''); workers.length < 9;) {
    const next = assign(stages, ...workers, '')
    const gained = workers.flatMap((before, i) =>
      words(next[i]).filter((task) => !words(before).includes(task)),
    )
    const counts = next.map((tasks) => words(tasks).length)
    assert.ok(
      gained.length <= 1 && Math.max(...counts) - Math.min(...counts) <= 1,
      `${workers} became ${next}`,
    )
    assert.deepEqual(assign(stages, ...next), next)
    workers = next
  }
})

test('a task moves only after the worker that had it last has released it', () => {
  const share = (...workers: Partial<Holdings>[]): string[] => {
    const holdings = new Map(workers.map((given, i) => [`w${i}`, { running: [], stored: [], ...given }]))
    return [...shareTasks([['a', 'b']], holdings).values()].map(({ tasks, leaving }) => `${tasks}/${leaving}`)
  }
  const running = ['a', 'b']
  assert.deepEqual(share({ running, generation: 1 }, {}), ['a,b/b', '/'])
  assert.deepEqual(share({ running, generation: 2, released: ['b'] }, {}), ['a/', 'b/'])
  assert.deepEqual(share({ running, generation: 5 }, { running, generation: 1 }), ['a,b/b', '/'])
})

test('after any change of the workers, the second rebalance moves all that was released and asks for no more', () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = new SeededRandom(seed)
    const stages = ['a', 'b', 'c', 'd'].map((stage) =>
      Array.from({ length: random.between(1, 9) }, (_, i) => stage + i),
    )
    const workers = new Map<string, Holdings>()
    const rebalance = (): string[] => {
      for (const [id, { tasks, leaving }] of shareTasks(stages, workers)) {
        const { stored = [], released = [] } = workers.get(id) ?? {}
        assert.ok(!tasks.some((task) => released.includes(task)), `seed ${seed}: a task has paused in vain`)
        workers.set(id, {
          running: tasks,
          stored: [...new Set([...stored, ...tasks])],
          generation: 1,
          released: leaving,
        })
      }
      assert.deepEqual([...workers.values()].flatMap(({ running }) => running).sort(), stages.flat())
      return [...workers.values()].flatMap(({ released = [] }) => released)
    }
    for (let change = 0; change < 12; change++) {
      if (workers.size > 1 && random.chance(0.4)) workers.delete(random.pick([...workers.keys()]))
      else workers.set(`w${random.nextU32()}`, { running: [], stored: [] })
      rebalance()
      assert.deepEqual(rebalance(), [], `seed ${seed}`)
    }
  }
})

function after(last: Checkpoint | undefined, workers: string): Checkpoint {
  const fields = { program: 'p', input: 'i', offset: 7, atMs: 0, isFinished: false, late: 1, deadLetters: 2 }
  const next = { ...fields, owners: nextOwners(last, workers.charAt(0)) }
  return workers.length === 1 ? next : after(next, workers.slice(1))
}

test('a store is used only if the committed history continues it', () => {
  const local = after(undefined, 'aab')
  const at = (nowMs: number) => ({ nowMs, keptMs: tombstoneMs })
  assert.ok(leadsTo(local, after(local, 'bcca'), at(0)))
  assert.ok(leadsTo(local, local, at(10 * tombstoneMs)))
  assert.ok(!leadsTo(local, after(local, 'c'), at(tombstoneMs)), 'tombstones may be gone')
  assert.ok(!leadsTo(local, after(undefined, 'aa'), at(0)), 'a backup is from before it')
  assert.ok(!leadsTo(local, after(undefined, 'aacccc'), at(0)), 'others have gone on from that backup')
  assert.ok(
    !leadsTo(after(local, 'b'), after(local, 'cccc'), at(0)),
    'the backup has only some commits of its worker',
  )
})

test('a checkpoint has the documented text, and a newer one is refused', () => {
  const fields = '"program":"p","input":"i","offset":7,"atMs":0,"isFinished":false,"late":1,"deadLetters":2'
  const text = `{"quorateStreams":1,${fields},"owners":[["b",3],["a",2]]}`
  assert.equal(writeCheckpoint(after(undefined, 'aab')), text)
  assert.deepEqual(readCheckpoint(text), after(undefined, 'aab'))
  assert.equal(readCheckpoint('of another consumer'), undefined)
  assert.throws(() => readCheckpoint(text.replace(':1,', ':2,')), { code: 'format-unsupported' })
})

test('a task reads its uncommitted changes on top of its store, and nothing after it was dropped', () => {
  const random = new SeededRandom(1)
  const [committed, newest] = [0, 1].map((): (Uint8Array | undefined)[] => []) as [[], []]
  const storeOf = (values: readonly (Uint8Array | undefined)[]): Store => ({
    get: ([key = 0]) => values[key],
    range: (first, [end], count) =>
      values
        .flatMap((value, key) =>
          value && key >= (first[0] ?? 0) + first.length - 1 && key < (end ?? 0)
            ? { key: Uint8Array.of(key), value }
            : [],
        )
        .slice(0, count),
  })
  const apply = (values: (Uint8Array | undefined)[], changes: readonly StateChange[]): void => {
    for (const { key, value } of changes) values[key[0] ?? 0] = value
  }
  const key = (): Uint8Array => Uint8Array.of(random.between(0, 30))
  const state = new Uncommitted(storeOf(committed))
  const open: StateChange[][] = []
  for (let round = 0; round < 300; round++) {
    const changes = Array.from({ length: 8 }, () => ({
      key: key(),
      value: random.chance(0.5) ? key() : undefined,
    }))
    open.push(changes)
    state.add(changes)
    apply(newest, changes)
    for (const oldest of open.splice(0, random.between(0, 3))) {
      apply(committed, oldest)
      state.committed(oldest)
    }
    const [first, end, count] = [key(), key(), random.between(1, 6)]
    assert.deepEqual(state.get(first), storeOf(newest).get(first))
    assert.deepEqual(state.range(first, end, count), storeOf(newest).range(first, end, count))
  }
  state.close()
  assert.throws(() => state.get(key()), { code: 'cancelled' })
})
