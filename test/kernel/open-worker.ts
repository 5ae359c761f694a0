// Opens one data directory after the other in one process, like the program does, and serves each until it is told to close. This
// saves the start of a process. It is separate from the sweep, because some disk states end the process.
import { server as product } from './product.ts'

const { configFromFlags, parseFlags, createEnvironment, startServer } = product

/** `arguments` are the flags of the program. `close` closes the open server, if any. Each order gets one reply. */
export type Order =
  { readonly how: 'open'; readonly arguments: readonly string[] } | { readonly how: 'close' }
export type Reply = { readonly how: 'open' | 'closed' } | { readonly how: 'failed'; readonly text: string }

let server: Awaited<ReturnType<typeof startServer>> | undefined
let failure: unknown

process.on('message', (order: Order) => {
  obey(order).then(
    (reply) => process.send?.(reply),
    (error: unknown) => process.send?.(failed(error)),
  )
})
process.on('disconnect', () => process.exit(0))

async function obey(order: Order): Promise<Reply> {
  if (order.how === 'open') {
    failure = undefined
    const config = configFromFlags(parseFlags(order.arguments, {}))
    const events = {
      failed: (error: unknown): void => {
        failure = error
      },
    }
    server = await startServer(config, events, createEnvironment(config))
    return { how: 'open' }
  }
  const closing = server
  server = undefined
  await closing?.stop()
  return failure === undefined ? { how: 'closed' } : failed(failure)
}

function failed(error: unknown): Reply {
  return { how: 'failed', text: error instanceof Error ? (error.stack ?? error.message) : String(error) }
}
