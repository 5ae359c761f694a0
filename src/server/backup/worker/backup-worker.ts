/** The program that a node with --backup-url runs. The other side is `worker-process.ts`. */
import { constants, setPriority } from 'node:os'
import { createNodeTime } from '../../../base/platform/index.ts'
import { messageOf, QuorateError } from '../../../base/util/index.ts'
import { type ClusterSource, saveInStore } from '../files/index.ts'
import { withCarriedParts } from '../restore/index.ts'
import { backUpContinuously, openBackupStore } from '../store/index.ts'
import type { NodeCalls, SaveMessage, SaveOrder, SourceReply, StreamMessage } from './backup-messages.ts'

let streamCount = 0
/** By stream. A base and an increment are read at the same time. */
const waiting = new Map<number, (reply: SourceReply) => void>()

const source: ClusterSource = {
  keys: () => pull('keys'),
  open: (offline) => pull('open', offline),
  read: (...range) => pull('read', ...range),
  redis: (offline) => pull('redis', offline),
}

async function run(order: SaveOrder): Promise<never> {
  const store = await openBackupStore(order.url, order.keyFile)
  return await backUpContinuously({
    ...order,
    store,
    time: createNodeTime(),
    increment: (request) => pull('increment', request),
    announce: (...marks) => pullOne('announce', ...marks),
    lost: (problem) => pullOne('lost', problem),
    awaitDemand: (...wait) => pullOne('awaitDemand', ...wait),
    loggedBytes: () => pullOne('loggedBytes'),
    saveBase: (request) =>
      withCarriedParts(source, { store, older: request.older, scratch: order.scratch }, (whole) =>
        saveInStore({ ...request, source: whole }, store, order.scratch),
      ),
    report: send,
  })
}

async function* pull<Part>(
  method: keyof NodeCalls,
  ...args: readonly unknown[]
): AsyncGenerator<Part, void, void> {
  const stream = ++streamCount
  try {
    for (let call: StreamMessage['call'] = { method, args }; ; call = undefined) {
      const { part, problem } = await ask({ kind: 'next', stream, call })
      if (problem !== undefined) throw new QuorateError('cancelled', problem)
      if (part === undefined) return
      yield part as Part
    }
  } finally {
    await ask({ kind: 'close', stream })
    waiting.delete(stream)
  }
}

async function pullOne<Part>(method: keyof NodeCalls, ...args: readonly unknown[]): Promise<Part> {
  for await (const part of pull<Part>(method, ...args)) return part
  throw new QuorateError('stopped', 'the node has ended the backup')
}

function ask(message: StreamMessage): Promise<SourceReply> {
  send(message)
  return new Promise((resolve) => waiting.set(message.stream, resolve))
}

function send(message: SaveMessage): void {
  process.send?.(message)
}

process.on('message', (reply: SourceReply) => waiting.get(reply.stream)?.(reply))
// The process never ends by itself: the node kills it after a failure, or closes the channel by dying.
process.on('disconnect', () => process.exit(1))
// A terminal sends these to the node and to this process, which must still save the last increment.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined)
try {
  setPriority(constants.priority.PRIORITY_BELOW_NORMAL)
} catch {
  // The priority is lower already, or a sandbox forbids the change.
}
run(JSON.parse(process.argv[2] ?? '')).catch((error: unknown) =>
  send({ kind: 'failed', problem: messageOf(error) }),
)
