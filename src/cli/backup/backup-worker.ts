/** The program that a node with --backup-url runs for each save. The other side is src/server/main/backup-process.ts. */
import { once } from 'node:events'
import { constants, setPriority } from 'node:os'
import { messageOf, QuorateError } from '../../base/util/index.ts'
import type { SaveMessage, SaveOrder, SourceCall, SourceReply } from '../../server/main/index.ts'
import type { ClusterSource } from '../../server/wiring/index.ts'
import { openBackupStore } from './open-store.ts'
import { saveInStore } from './save.ts'

let streamCount = 0

const source: ClusterSource = {
  keys: () => pull({ method: 'keys' }),
  open: () => pull({ method: 'open' }),
  read: (...range) => pull({ method: 'read', range }),
  redis: () => pull({ method: 'redis' }),
}

async function run(order: SaveOrder): Promise<SaveMessage> {
  try {
    const store = await openBackupStore(order.url, order.keyFile)
    const { cleanupProblem } = await saveInStore({ ...order, source }, store, order.scratch)
    return { kind: 'saved', cleanupProblem }
  } catch (error) {
    return { kind: 'failed', problem: messageOf(error) }
  }
}

async function* pull<Part>(call: SourceCall): AsyncGenerator<Part, void, void> {
  const stream = ++streamCount
  try {
    for (;;) {
      const { part, problem } = await ask({ kind: 'next', stream, call })
      if (problem !== undefined) throw new QuorateError('cancelled', problem)
      if (part === undefined) return
      yield part as Part
    }
  } finally {
    await ask({ kind: 'close', stream, call })
  }
}

async function ask(message: SaveMessage): Promise<SourceReply> {
  process.send?.(message)
  const [reply] = await once(process, 'message')
  return reply
}

// The node ends this process when it has the outcome, or by its own death.
process.on('disconnect', () => process.exit(1))
try {
  setPriority(constants.priority.PRIORITY_BELOW_NORMAL)
} catch {
  // The priority is lower already, or a sandbox forbids the change.
}
void run(JSON.parse(process.argv[2] ?? '')).then((outcome) => process.send?.(outcome))
