import type { Reply } from '../codec/index.ts'
import { type Replies, Request } from './requests/index.ts'
import type { Session } from './session.ts'

/**
 * A session without a connection, for the web console. Its requests have the permissions and take the paths of any client's, but
 * do not count as traffic. In the sharded database it reaches all slots from any node.
 */
export class Visit {
  readonly #session: Session

  constructor(session: Session) {
    this.#session = session
    session.client.name = 'quorate-console'
    session.client.isSideSession = true
    session.client.reachesAllSlots = true
  }

  /**
   * Returns one reply for each request, or fewer if the visit has ended meanwhile. Call it only after the previous call has
   * settled. It may reject with a QuorateError.
   */
  async run(databaseNumber: number, requests: readonly (readonly string[])[]): Promise<readonly Reply[]> {
    const session = this.#session
    const { client, pipeline } = session
    const waiting = requests.map((args) => new Request(args)).reverse()
    const next = (): Replies => {
      const left = session.gather(() => waiting.pop())
      if (left !== undefined) waiting.push(left)
      if (pipeline.isEmpty) return session.run(waiting.pop() as Request)
      const { promise, resolve } = Promise.withResolvers<readonly Reply[]>()
      return session.flush(resolve) ?? promise
    }
    client.databaseNumber = databaseNumber
    const replies: Reply[] = []
    while (replies.length < requests.length && !client.hasLeft)
      replies.push(...(await client.server.turns.run(next)))
    await client.mode.settled?.()
    return replies
  }

  end(): void {
    this.#session.end()
  }
}
