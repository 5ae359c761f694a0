import { sleep } from '../../base/io/index.ts'
import { GroupMember, type KafkaClient } from '../../kafka/client/index.ts'

const heartbeatMs = 500
const retryMs = 1_000

/**
 * Elects the worker that does the steps which only one should do. The elected worker is the member of a consumer group that is
 * assigned its only partition, and it stays elected for as long as it lives. This only saves work: if two workers believe that
 * they are elected, one fences the other.
 */
export class Election {
  isElected = false
  /** Why the last join has failed. */
  failure: unknown
  readonly #client: KafkaClient
  readonly #member: GroupMember

  constructor(client: KafkaClient, group: string, topic: string, sessionMs: number | undefined) {
    this.#client = client.fork()
    this.#member = new GroupMember(this.#client, group, [topic], {
      sessionMs,
      heartbeatMs,
      assignor: {
        name: 'quorate-turn',
        refusal: `other clients use the group ${group}`,
        userData: () => Uint8Array.of(Number(this.isElected)),
        assign: (members) => {
          const [chosen] = [...members].find(([, [isHolder]]) => isHolder === 1) ?? [...members][0] ?? []
          return new Map(
            [...members.keys()].map((id) => [
              id,
              { partitions: id === chosen ? [{ topic, partition: 0 }] : [] },
            ]),
          )
        },
      },
    })
    void this.#takePart()
  }

  /** Never rejects. */
  async leave(): Promise<void> {
    this.isElected = false
    await this.#member.leave().catch(() => undefined)
    this.#client.close()
  }

  async #takePart(): Promise<void> {
    while (!this.#client.isClosed) {
      try {
        const { partitions, ended } = await this.#member.join()
        this.isElected = partitions.length > 0
        this.failure = undefined
        await ended
      } catch (error) {
        this.isElected = false
        this.failure = error
        await sleep(this.#client.time, retryMs)
      }
    }
  }
}
