import { SeededRandom } from '../../src/base/util/index.ts'
import { type ConsistentCore, createConsistentCore } from '../../src/etcd/mvcc/index.ts'
import { createMemoryBackend, createStore } from '../../src/replication/tables/index.ts'

/** A real state machine for tests of the etcd API. It never flushes, so its whole state stays in the write buffer. */
export function openTestCore(): ConsistentCore {
  const backend = createMemoryBackend({
    schedule: () => Promise.reject(new Error('this core never flushes')),
    random: new SeededRandom(1),
  })
  return createConsistentCore({ store: createStore(backend) })
}
