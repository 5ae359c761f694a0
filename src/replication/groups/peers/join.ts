import { type Address, type Network, sleep, type Time } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import {
  decodeYouAre,
  encodeWhoAmI,
  FrameReader,
  frameClass,
  framesOf,
  type WhoAmI,
  type YouAre,
} from '../wire/index.ts'

const responseBytesMax = 4 * 1024 * 1024
const connectTimeoutMs = 1_000
const responseTimeoutMs = 2_000
const retryMs = 200

/**
 * Asks a running cluster for the member with these peer URLs. The response has its id, the id of the cluster, and the member
 * list. The addresses are tried one after the other until a member responds. Errors: `handshake-refused` if no member was
 * added with these URLs; `no-leader` if no member responds in time.
 */
export async function askWhoIAm(options: {
  network: Network
  time: Time
  addresses: readonly Address[]
  request: WhoAmI
  timeoutMs: number
}): Promise<YouAre> {
  const { time, addresses, timeoutMs } = options
  const deadlineMs = time.monotonicMs() + timeoutMs
  let lastFailure = 'no address was given'
  while (time.monotonicMs() < deadlineMs) {
    for (const address of addresses) {
      try {
        return await askOne(options, address)
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error
        if (error.code === 'handshake-refused') throw error
        lastFailure = `${address.host}:${address.port}: ${error.message}`
      }
    }
    await sleep(time, retryMs)
  }
  throw new QuorateError(
    'no-leader',
    `no member of the cluster told this node its member id (${lastFailure})`,
  )
}

async function askOne(
  { network, time, request }: { network: Network; time: Time; request: WhoAmI },
  address: Address,
): Promise<YouAre> {
  const connection = await network.connect(address, connectTimeoutMs)
  try {
    const payload = await new Promise<Uint8Array>((resolve, reject) => {
      const reader = new FrameReader(responseBytesMax)
      const timer = time.startTimer(responseTimeoutMs, () =>
        reject(new QuorateError('timeout', 'no answer in time')),
      )
      connection.setHandlers({
        onData: (bytes) => {
          try {
            const [message] = reader.push(bytes)
            if (message === undefined) return
            timer.cancel()
            resolve(message.payload)
          } catch (error) {
            reject(error)
          }
        },
        onDrain: () => undefined,
        onClose: (reason) => {
          timer.cancel()
          reject(new QuorateError('connection-lost', reason))
        },
      })
      const payload = encodeWhoAmI(request)
      for (const frame of framesOf({ frameClass: frameClass.bulk, group: 0, payload }))
        connection.write(frame)
    })
    return decodeYouAre(payload)
  } finally {
    connection.destroy()
  }
}
