import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { listenAt } from '../../base/platform/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { describeListener, type ProcessListener } from '../../server/main/index.ts'

/** How long to wait for a port that is in use. The children of a killed supervisor free theirs within a second. */
const waitMsMax = 2_500
const retryMs = 50

/** Tries each port before any process starts, so that no data moves to one that cannot listen. Errors: those of `listenAt`. */
export async function requireFreePorts(listeners: readonly ProcessListener[]): Promise<void> {
  const endMs = performance.now() + waitMsMax
  for (const listener of listeners.filter(({ isRequired }) => isRequired)) {
    for (let error = await tryPort(listener); error !== undefined; error = await tryPort(listener)) {
      if (error.code !== 'address-in-use' || performance.now() > endMs) throw withRemedy(listener, error)
      await sleep(retryMs)
    }
  }
}

async function tryPort({ address }: ProcessListener): Promise<QuorateError | undefined> {
  try {
    const server = createServer((socket) => socket.destroy())
    ;(await listenAt(server, address, {})).close()
    return undefined
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return error
  }
}

function withRemedy(listener: ProcessListener, cause: QuorateError): QuorateError {
  const remedy = 'Free the port, or change that flag or --process-port-step'
  return new QuorateError(cause.code, `${describeListener(listener)}: ${cause.message}. ${remedy}.`, {
    cause,
  })
}
