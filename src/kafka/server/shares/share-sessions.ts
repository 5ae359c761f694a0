import type { NodeBudget, Time } from '../../../base/io/index.ts'
import { errorCodes, type ShareFetchRequest } from '../../codec/index.ts'
import type { Exchange } from '../connections/index.ts'
import { type Failure, mapPartitions, refusal } from '../requests/index.ts'

/** A partition in a session. */
export interface SessionPartition {
  readonly topicId: string
  readonly partition: number
}

/** The fields that ShareFetch and ShareAcknowledge have in common. */
interface SessionRequest {
  readonly groupId: string | undefined
  readonly memberId: string | undefined
  readonly shareSessionEpoch: number
  readonly topics: readonly {
    readonly topicId: string
    readonly partitions: readonly { readonly partitionIndex: number }[]
  }[]
}

export interface ShareSession {
  readonly group: string
  readonly member: string
  /** The partitions that the member fetches. The ones that gave records last are at the end. */
  readonly partitions: Map<string, SessionPartition>
  /** One function for each response that still waits for a save. It takes back the records that were chosen for that response. */
  readonly unsent: Set<() => void>
  /** The epoch of the next request. */
  epoch: number
  /** The session has ended: its connection has closed, or its member has left. */
  isOver: boolean
  /** Address of the client. */
  remote: string
  /** Stops watching for the end of the session's connection. */
  leaveConnection(): void
}

const first = 0
const last = -1
const epochMax = 0x7fff_ffff
/** group.share.max.share.sessions of Kafka. */
const sessionsMax = 2_000
/** The partitions of a session are limited, because each of its requests looks at all of them. */
const partitionsMax = 50_000
const partitionBytes = 200
/** The memory limit for the partitions of all sessions. */
const bytesMax = 256 * 1024 * 1024

/**
 * The partitions that members of share groups fetch from this node. A member sends only the changes of its partitions, and
 * numbers its requests. When the session ends, also because the connection does, others get the records that the member works on.
 */
export class ShareSessions {
  readonly #sessions = new Map<string, ShareSession>()
  readonly #ended: (session: ShareSession) => void
  readonly #budget: NodeBudget
  #partitionCount = 0

  constructor(budget: NodeBudget, ended: (session: ShareSession) => void) {
    this.#budget = budget
    this.#ended = ended
  }

  /** Finds or begins the session of the request, and takes over its changes. */
  enter(request: SessionRequest, exchange: Exchange, canBegin: boolean): ShareSession | Failure {
    const { groupId: group = '', memberId: member = '', shareSessionEpoch: epoch } = request
    if (group === '' || member === '')
      return refusal('invalidRequest', 'the group id or the member id is missing')
    const key = keyOf({ group, member })
    const known = this.#sessions.get(key)
    if (epoch === first) {
      if (!canBegin) return refusal('invalidShareSessionEpoch', 'a session begins with ShareFetch')
      if (known !== undefined) this.end(known)
      return this.#begin(key, { group, member }, exchange)
    }
    if (known === undefined) return refusal('shareSessionNotFound', `member ${member} has no session here`)
    if (epoch !== last && epoch !== known.epoch)
      return refusal('invalidShareSessionEpoch', `the session is in epoch ${known.epoch}, and not ${epoch}`)
    known.epoch = known.epoch === epochMax ? 1 : known.epoch + 1
    if (known.remote !== exchange.remote) this.#follow(known, exchange)
    return known
  }

  /** Changes what the member fetches. A session that grows beyond a limit ends. */
  async change(
    session: ShareSession,
    request: Pick<ShareFetchRequest, 'topics' | 'forgottenTopicsData'>,
    time: Time,
  ): Promise<Failure | undefined> {
    const { partitions } = session
    const before = partitions.size
    const set = (partition: SessionPartition, isFetched: boolean): undefined => {
      if (session.isOver) return
      this.#partitionCount -= partitions.size
      if (isFetched) partitions.set(nameOf(partition), partition)
      else partitions.delete(nameOf(partition))
      this.#partitionCount += partitions.size
    }
    await mapPartitions(
      time,
      request.topics,
      (each) => each.partitions,
      ({ topicId }, { partitionIndex }) => set({ topicId, partition: partitionIndex }, true),
    )
    await mapPartitions(
      time,
      request.forgottenTopicsData,
      (each) => each.partitions,
      ({ topicId }, partition) => set({ topicId, partition }, false),
    )
    const isTooLarge =
      partitions.size > partitionsMax ||
      this.#partitionCount * partitionBytes > this.#budget.bufferBytesMax(bytesMax)
    if (partitions.size <= before || !isTooLarge) return undefined
    this.end(session)
    return refusal('shareSessionLimitReached', 'the sessions have too many partitions')
  }

  end(session: ShareSession): void {
    if (session.isOver) return
    this.#partitionCount -= session.partitions.size
    session.isOver = true
    session.leaveConnection()
    this.#sessions.delete(keyOf(session))
    // Unsent records must not count as delivered. On a slow node, they would reach their limit before any member has seen them.
    for (const takeBack of session.unsent) takeBack()
    this.#ended(session)
  }

  #begin(
    key: string,
    names: { readonly group: string; readonly member: string },
    exchange: Exchange,
  ): ShareSession | Failure {
    if (this.#sessions.size >= sessionsMax)
      return refusal('shareSessionLimitReached', `there are ${sessionsMax} sessions already`)
    const session: ShareSession = {
      ...names,
      partitions: new Map(),
      unsent: new Set(),
      epoch: 1,
      isOver: false,
      remote: '',
      leaveConnection: () => undefined,
    }
    this.#sessions.set(key, session)
    this.#follow(session, exchange)
    return session
  }

  #follow(session: ShareSession, exchange: Exchange): void {
    session.leaveConnection()
    session.remote = exchange.remote
    session.leaveConnection = exchange.onHurry(() => this.end(session))
  }
}

export function nameOf({ topicId, partition }: SessionPartition): string {
  return `${topicId}-${partition}`
}

/** The key begins with a length, because both names are arbitrary strings that a separator alone would not tell apart. */
function keyOf({ group, member }: Pick<ShareSession, 'group' | 'member'>): string {
  return `${member.length} ${member} ${group}`
}

/** Whether this request ends the session. */
export function isLastOf({ shareSessionEpoch }: SessionRequest): boolean {
  return shareSessionEpoch === last
}

export function isFailure(found: ShareSession | Failure): found is Failure {
  return 'errorCode' in found && found.errorCode !== errorCodes.none
}
