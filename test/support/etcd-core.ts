import { SeededRandom } from '../../src/base/util/index.ts'
import { type Applied, type ConsistentCore, createConsistentCore } from '../../src/etcd/mvcc/index.ts'
import type { Group } from '../../src/replication/groups/index.ts'
import { createMemoryBackend, createStore } from '../../src/replication/tables/index.ts'

/** A real state machine for tests of the etcd API. It never flushes, so its whole state stays in the write buffer. */
export function openTestCore(): ConsistentCore {
  const backend = createMemoryBackend({
    schedule: () => Promise.reject(new Error('this core never flushes')),
    random: new SeededRandom(1),
  })
  return createConsistentCore({ store: createStore(backend) })
}

/** A group of one node that applies each command at once. */
export function groupOfOne(core: ConsistentCore): Pick<Group<Applied>, 'propose' | 'readBarrier'> {
  return {
    readBarrier: async () => undefined,
    propose: async (command) => {
      const position = { index: core.appliedIndex + 1, term: 1 }
      return { ...position, result: core.apply({ ...position, timeMs: 0, command }) }
    },
  }
}
