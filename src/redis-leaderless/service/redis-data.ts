import type { Logger, Time } from '../../base/io/index.ts'
import type { RedisServer } from '../../redis/server/index.ts'
import { type QuestionKind, questionKinds } from '../../replication/groups/index.ts'
import { Exchange, type Members } from '../anti-entropy/index.ts'
import { BackupSource } from '../backup/index.ts'
import { AgreedRequests, Agreement } from '../cas/index.ts'
import {
  type AgreedPlacement,
  HandOver,
  Placer,
  readQuestion,
  writeLeft,
  writeStatus,
} from '../rebalance/index.ts'
import type { KeeperCount } from '../ring/index.ts'
import { ClientRouting, Forwarder } from '../routing/index.ts'
import {
  areReadsCurrent,
  CopiedStore,
  type CopyCounts,
  SharedStore,
  type SharedStoreOptions,
} from '../store/index.ts'

/** How far the clocks of two members may differ. A lock is free for others so long after its end. */
const clockErrorMsMax = 500
/** A client gets an error when no majority has decided by then. */
const agreementMsMax = 5_000

export interface RedisCopies extends CopyCounts {
  /** How many members should keep each key. */
  readonly kept: KeeperCount
}

export interface RedisDataOptions extends Pick<SharedStoreOptions, 'node' | 'hasJoined' | 'failed'> {
  readonly copies: RedisCopies
  readonly zone: string
  readonly members: Members
  readonly placement: AgreedPlacement
  /** Whether this member is on a side of a split cluster that must not serve clients. */
  readonly isCutOff?: (() => boolean) | undefined
  /** Some members run a build without Redis data, so a new member cannot wait for theirs. Default: none. */
  readonly hasOldMembers?: () => boolean
  /** It serves the data when that is open. */
  readonly server: RedisServer
  readonly time: Time
  readonly logger: Logger
  /** A number in [0, 1). */
  readonly random: () => number
}

/** The data of Redis clients on this member, and its work with the other members. */
export interface RedisData {
  readonly store: SharedStore
  readonly exchange: Exchange
  readonly agreement: Agreement
  /** This member is new and has not copied the data yet. Its clients get `LOADING`. */
  isLoading(): boolean
  /** For operators, with the next steps. */
  problems(): readonly string[]
  /** Answers a question of one of `redisQuestionKinds`. Its errors are QuorateErrors. */
  answer(question: Uint8Array): Promise<Uint8Array>
  stop(): void
}

export const redisQuestionKinds: readonly QuestionKind[] = [
  questionKinds.sharedData,
  questionKinds.paxos,
  questionKinds.placement,
  questionKinds.errand,
  questionKinds.redisBackup,
]

/** Errors: those of `SharedStore.open`. */
export async function openRedisData(options: RedisDataOptions): Promise<RedisData> {
  const { copies, members, server, isCutOff } = options
  const memberCount = (): number => members.list().ids.length
  const store = await SharedStore.open({ ...options, hasOthers: memberCount() > 1 })
  const exchange = new Exchange({
    ...options,
    own: store,
    published: ({ channel, text }) => server.deliver(channel, text),
  })
  store.share(exchange)
  warnOfOldReads(options)
  const agreement = new Agreement({
    ...options,
    copy: store,
    members: {
      ...members,
      cluster: () => ({ ids: members.list().ids, epoch: exchange.epoch, keepers: exchange.keepers }),
      hasData: (member) => exchange.hasData(member),
    },
    clockErrorMsMax,
    timeoutMs: agreementMsMax,
  })
  const isLoading = (): boolean => !agreement.hasData && options.hasOldMembers?.() !== true
  const backups = new BackupSource({ ...options, self: members.self, store, exchange, isLoading })
  const parts = { ...options, store, exchange, agreement }
  const handOver = new HandOver(parts)
  const placer = new Placer({ ...parts, handOver, agreed: options.placement, wanted: copies.kept })
  const forwarder = new Forwarder({ ...parts, run: (requests) => server.runForwarded(requests) })
  const takesKeys = (script: string): boolean => server.scripts.takesKeys(script)
  const agreed = new AgreedRequests({
    agreement,
    data: store.data,
    acceptors: store.acceptors,
    memberCount,
    takesKeys,
  })
  server.open(
    new CopiedStore({
      store,
      exchange,
      copies,
      agreed,
      isCutOff,
      isLoading,
      isLeaving: () => handOver.isLeaving,
    }),
    (client) => new ClientRouting({ ...options, forwarder, client }),
  )
  const answerPlacement = async (bytes: Uint8Array): Promise<Uint8Array> => {
    const question = readQuestion(bytes)
    if (question === 'status') return writeStatus(await placer.status())
    return writeLeft(question === 'leave' && (await handOver.run()))
  }
  return {
    store,
    exchange,
    agreement,
    isLoading,
    problems: () => [...exchange.problems, ...agreement.problems, ...placer.problems],
    answer: (question) => {
      const [, kind] = question
      if (kind === questionKinds.placement) return answerPlacement(question)
      if (kind === questionKinds.errand) return forwarder.answer(question)
      if (kind === questionKinds.redisBackup) return backups.answer(question)
      return kind === questionKinds.paxos ? agreement.answer(question) : exchange.answer(question)
    },
    stop: () => {
      for (const part of [backups, placer, forwarder, exchange, agreement]) part.stop()
    },
  }
}

function warnOfOldReads({ copies, members, logger }: RedisDataOptions): void {
  const memberCount = members.list().ids.length
  const count = copies.kept === 'all' ? memberCount : Math.min(memberCount, copies.kept)
  if (copies.reads === 'one' || areReadsCurrent(copies, count)) return
  logger.log('warn', 'redis-reads-may-be-old', {
    cause: `with ${count} copies of each key, a read may miss the members that have the last write`,
  })
}
