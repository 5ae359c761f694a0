import {
  type Address,
  type Connection,
  type Listener,
  type Network,
  sleep,
  type Time,
} from '../../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import {
  decodeNotFounded,
  decodeWhoAmI,
  decodeYouAre,
  encodeNotFounded,
  encodeWhoAmI,
  FrameReader,
  frameClass,
  framesOf,
  type NotFounded,
  type WhoAmI,
  type YouAre,
} from '../wire/index.ts'
import { connectionsMax, helloBytesMax, listenAtAll } from './peer-listener.ts'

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
        const response = await askOne(options, address)
        if ('nodeId' in response) return response
        lastFailure = `${address.host}:${address.port}: its cluster has not started yet`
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

/** Asks once. Errors: `handshake-refused` as above; any other if there is no response. */
export async function askOne(
  { network, time, request }: { network: Network; time: Time; request: WhoAmI },
  address: Address,
): Promise<YouAre | NotFounded> {
  const connection = await network.connect(address, connectTimeoutMs)
  try {
    const response = firstMessageOf(connection, time, responseBytesMax)
    send(connection, encodeWhoAmI(request))
    const payload = await response
    return decodeNotFounded(payload) ?? decodeYouAre(payload)
  } finally {
    connection.destroy()
  }
}

/**
 * Listens for peers while this node has no data, and tells each that asks so. The usual peer listener cannot, because it needs an
 * identity. Errors: `address-in-use`, `address-invalid`.
 */
export async function listenAsNotFounded(
  { network, time, addresses }: { network: Network; time: Time; addresses: readonly Address[] },
  response: NotFounded,
): Promise<Pick<Listener, 'close'>> {
  const open = new Set<Connection>()
  const respond = async (connection: Connection): Promise<void> => {
    open.add(connection)
    try {
      if (decodeWhoAmI(await firstMessageOf(connection, time, helloBytesMax)) !== undefined)
        send(connection, encodeNotFounded(response))
      connection.end()
    } catch (error) {
      connection.destroy()
      if (!isQuorateError(error)) throw error
    } finally {
      open.delete(connection)
    }
  }
  const close = await listenAtAll(network, addresses, (connection) =>
    open.size < connectionsMax ? void respond(connection) : connection.destroy(),
  )
  return {
    async close() {
      await close()
      for (const connection of open) connection.destroy()
    },
  }
}

function firstMessageOf(connection: Connection, time: Time, bytesMax: number): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const reader = new FrameReader(bytesMax)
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
  })
}

function send(connection: Connection, payload: Uint8Array): void {
  for (const frame of framesOf({ frameClass: frameClass.bulk, group: 0, payload })) connection.write(frame)
}
