import { once } from 'node:events'
import { connect } from 'node:net'
import { createMemoryDisk } from '../../../src/base/platform/index.ts'
import { writeReply } from '../../../src/redis/codec/index.ts'
import { RedisServer } from '../../../src/redis/server/index.ts'
import { network, noPeers, openStore, startMember, time } from '../../support/local-store.ts'
import { sha1 } from '../../support/scripts.ts'
import { splitReplies } from './replies.ts'

interface OwnServer {
  readonly port: number
  /** The replies in the order of the requests. */
  ask(requests: readonly (readonly string[])[]): Promise<readonly string[]>
  stop(): Promise<void>
}

/** A server of src/redis/server, with empty data in memory. */
export async function startOwn(): Promise<OwnServer> {
  const node = await startMember(createMemoryDisk())
  const server = new RedisServer({ network, time, sha1 })
  const store = await openStore(node)
  server.open({ database: store, storage: store, peers: noPeers })
  const { address } = await server.listen({ host: '127.0.0.1', port: 0 })
  const socket = connect(address.port, address.host)
  await once(socket, 'connect')
  return {
    port: address.port,
    ask: async (requests) => {
      socket.write(requests.map((args) => writeReply(args, 2)).join(''), 'latin1')
      let text = ''
      for (;;) {
        const [chunk] = (await once(socket, 'data')) as [Buffer]
        text += chunk.toString('latin1')
        const replies = splitReplies(text)
        if (replies.length >= requests.length) return replies
      }
    },
    stop: async () => {
      socket.destroy()
      await server.stop()
      await node.stop()
    },
  }
}
