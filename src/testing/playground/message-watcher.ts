import type { Connection, Network } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import { decodePeerMessage, FrameReader, type PeerMessage } from '../../replication/groups/index.ts'

/** A connection on which one node sends to another. */
export interface SendingConnection {
  /** False after either side has closed it. Messages in flight are lost then. */
  isOpen: boolean
}

/** Called for each message when a node hands it to the network. `to` is the host. */
export type SeeMessage = (to: string, message: PeerMessage, connection: SendingConnection) => void

const messageBytesMax = 1024 * 1024

/**
 * Returns the same network, and tells `see` what the node sends to its peers. A node sends its messages only on connections
 * that it has opened itself.
 */
export function watchMessages(network: Network, see: SeeMessage): Network {
  return {
    listen: (address, onConnection) => network.listen(address, onConnection),
    connect: async (address, timeoutMs) =>
      watchConnection(await network.connect(address, timeoutMs), (message, connection) =>
        see(address.host, message, connection),
      ),
  }
}

function watchConnection(
  connection: Connection,
  see: (message: PeerMessage, connection: SendingConnection) => void,
): Connection {
  const reader = new FrameReader(messageBytesMax)
  const state: SendingConnection = { isOpen: true }
  let isGreeted = false
  return {
    remote: connection.remote,
    get bufferedBytes() {
      return connection.bufferedBytes
    },
    setHandlers: (handlers) =>
      connection.setHandlers({
        onData: (bytes) => handlers.onData(bytes),
        onDrain: () => handlers.onDrain(),
        onClose: (reason) => {
          state.isOpen = false
          handlers.onClose(reason)
        },
      }),
    write: (bytes, unused) => {
      for (const { payload } of reader.push(bytes)) {
        // The first message introduces the sender and has another format.
        if (isGreeted) see(decodePeerMessage(payload, unknownRoute), state)
        isGreeted = true
      }
      return connection.write(bytes, unused)
    },
    pauseReading: () => connection.pauseReading(),
    resumeReading: () => connection.resumeReading(),
    end: () => connection.end(),
    destroy: () => {
      state.isOpen = false
      connection.destroy()
    },
  }
}

/** A dummy route for the decoder. Sender and receiver are known by the host names of the connection. */
const unknownRoute: { from: NodeId; to: NodeId } = { from: 0n, to: 0n }
